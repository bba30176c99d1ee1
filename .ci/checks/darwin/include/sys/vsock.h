// Zig leaves this header out. Only SwiftNIO's declarations need it.
#pragma once
#include <sys/socket.h>
#define VMADDR_CID_ANY (-1U)
#define VMADDR_CID_HYPERVISOR 0
#define VMADDR_CID_HOST 2
#define VMADDR_PORT_ANY (-1U)
struct sockaddr_vm { __uint8_t svm_len; sa_family_t svm_family; __uint16_t svm_reserved1; __uint32_t svm_port, svm_cid; };
