// wire DEVICE NAMESPACE NAMESPACE MILLISECONDS
//
// Joins the tun devices of one name in two network namespaces, and delays every packet by that time in each direction.
// Packets keep their order. It stands in for netem, which some kernels lack.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { CAPACITY = 4096, MTU = 1500, NANOSECONDS_PER_SECOND = 1000000000 };

struct packet {
    int64_t due;
    ssize_t size;
    char bytes[MTU];
};

static void fail(const char *what) {
    perror(what);
    exit(1);
}

static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * NANOSECONDS_PER_SECOND + time.tv_nsec;
}

static int attach(const char *device, const char *namespace) {
    if (setns(open(namespace, O_RDONLY), CLONE_NEWNET) < 0) fail(namespace);
    int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (tun < 0) fail("/dev/net/tun");
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    strncpy(request.ifr_name, device, IFNAMSIZ - 1);
    if (ioctl(tun, TUNSETIFF, &request) < 0) fail(device);
    return tun;
}

// Carries the packets of one direction. While its queue is full, the kernel queues or drops further ones.
static void carry(int from, int to, int64_t delay) {
    static struct packet queue[CAPACITY];
    uint64_t received = 0;
    uint64_t sent = 0;
    for (;;) {
        while (received - sent < CAPACITY) {
            struct packet *newest = &queue[received % CAPACITY];
            newest->size = read(from, newest->bytes, MTU);
            if (newest->size <= 0) break;
            newest->due = now() + delay;
            received++;
        }

        struct pollfd input = {.fd = from, .events = received - sent < CAPACITY ? POLLIN : 0};
        if (sent == received) {
            ppoll(&input, 1, NULL, NULL);
            continue;
        }
        struct packet *oldest = &queue[sent % CAPACITY];
        int64_t wait = oldest->due - now();
        if (wait > 0) {
            struct timespec timeout = {wait / NANOSECONDS_PER_SECOND, wait % NANOSECONDS_PER_SECOND};
            ppoll(&input, 1, &timeout, NULL);
            continue;
        }
        // A device that is down refuses the packet. It is then lost, as on a broken link.
        (void)!write(to, oldest->bytes, oldest->size);
        sent++;
    }
}

int main(int count, char **arguments) {
    if (count != 5) {
        fputs("usage: wire DEVICE NAMESPACE NAMESPACE MILLISECONDS\n", stderr);
        return 2;
    }
    int one = attach(arguments[1], arguments[2]);
    int other = attach(arguments[1], arguments[3]);
    int64_t delay = atof(arguments[4]) * 1e6;
    // By default, a timeout may be 50 µs late.
    prctl(PR_SET_TIMERSLACK, 1000);
    puts("ready");
    fflush(stdout);

    pid_t child = fork();
    if (child < 0) fail("fork");
    if (child == 0) carry(one, other, delay);
    carry(other, one, delay);
}
