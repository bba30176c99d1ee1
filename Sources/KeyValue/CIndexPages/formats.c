#include "layout.h"

raft_index_format raft_index_format_of(int major, int minor, int patch) {
    // From 0.9.90 on, the numbers are those of previews of 1.0.
    if (major == 0 && minor == 9 && patch < 90)
        return (raft_index_format){
            .version = 1, .maximum_page_bytes = 32 << 10, .header_bytes = short_header, .counted_bytes = short_header,
            .key_padding = 0, .link_bytes = sizeof(uint64_t), .name_padding = 0};
    if (major == 1 && minor == 0)
        return (raft_index_format){
            .version = 3, .maximum_page_bytes = 64 << 10, .header_bytes = long_header, .counted_bytes = 0,
            .key_padding = 1, .link_bytes = sizeof(link_t), .name_padding = 1};
    return (raft_index_format){0};
}

raft_stated_layout raft_pages_stated_layout(const void *meta_page) {
    for (size_t header = short_header; header <= long_header; header += long_header - short_header) {
        const meta_t *meta = (const void *)((const char *)meta_page + header);
        if (meta->magic == meta_magic) return (raft_stated_layout){meta->version, meta->free.pad};
    }
    return (raft_stated_layout){0};
}
