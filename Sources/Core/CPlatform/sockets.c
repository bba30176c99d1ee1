#include "bodies.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

const int RAFT_SOCK_STREAM = SOCK_STREAM, RAFT_SOCK_DGRAM = SOCK_DGRAM;
const int RAFT_TCP_NOTSENT_LOWAT = TCP_NOTSENT_LOWAT, RAFT_TCP_KEEPINTVL = TCP_KEEPINTVL, RAFT_TCP_KEEPCNT = TCP_KEEPCNT;
#if RAFT_DARWIN
const int RAFT_TCP_KEEPIDLE = TCP_KEEPALIVE;
#else
const int RAFT_TCP_KEEPIDLE = TCP_KEEPIDLE;
#endif

int raft_socket(int family) {
#if RAFT_LINUX
    return socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
#else
    const int file = socket(family, SOCK_STREAM, 0);
    if (file < 0) return -1;
    fcntl(file, F_SETFD, FD_CLOEXEC);
    fcntl(file, F_SETFL, O_NONBLOCK);
    return file;
#endif
}

int64_t raft_socket_idle(int file) {
#if RAFT_LINUX
    struct tcp_info information;
    socklen_t size = sizeof information;
    if (getsockopt(file, IPPROTO_TCP, TCP_INFO, &information, &size) == 0) return information.tcpi_last_data_sent;
#endif
    return -1;
}
