#ifndef BARE_TLS_H
#define BARE_TLS_H

#include <stddef.h>
#include <stdint.h>

/// Measures a bare TLS 1.3 connection over loopback: the most that OpenSSL can do on this machine. Both sides have a
/// certificate and their own thread.
///
/// First, messages of `ping_bytes` go back and forth, `round_trips` times. Then `stream_bytes` are sent one way. They
/// are encrypted in records of 16 KiB, and passed to the socket in slices of `slice_bytes`, as in the nodes' transport.
///
/// - round_trip_nanoseconds: Space for `round_trips` times.
/// - bytes_per_second: The speed of the stream, from its first byte sent to its last byte decrypted.
/// - Returns: 0, or -1 with the reason in `error`.
int bare_tls_measure(const char *certificate, const char *key, const char *authority, uint64_t stream_bytes,
                     size_t slice_bytes, size_t round_trips, size_t ping_bytes, uint64_t *round_trip_nanoseconds,
                     double *bytes_per_second, char *error, size_t error_size);

/// A client with a certificate that the server may accept or refuse. The client accepts any server.
struct bare_tls_caller;

/// - protocol: The protocol to request (ALPN), at most 255 bytes.
/// - Returns: NULL if the certificate or its key cannot be used.
struct bare_tls_caller *bare_tls_caller_new(const char *certificate, const char *key, const char *protocol);
void bare_tls_caller_free(struct bare_tls_caller *caller);

/// An open connection of a caller.
struct bare_tls_stream;

/// Performs a TLS handshake on a connected, blocking socket. The socket may be made non-blocking afterwards.
///
/// - Returns: NULL if the handshake fails.
struct bare_tls_stream *bare_tls_open(const struct bare_tls_caller *caller, int socket);
/// Does not close the socket.
void bare_tls_close(struct bare_tls_stream *stream);

/// - Returns: The number of bytes, 0 if the socket is not ready, or -1 if the connection has ended.
int bare_tls_read(struct bare_tls_stream *stream, void *bytes, int count);
/// After 0, the next call must begin with the same bytes.
int bare_tls_write(struct bare_tls_stream *stream, const void *bytes, int count);

#endif
