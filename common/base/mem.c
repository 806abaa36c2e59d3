#include "common/base/mem.h"

#include "common/base/assert.h"

#include <malloc.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Noreturn static void out_of_memory(size_t bytes)
{
    (void)fprintf(stderr, "out of memory: %zu bytes wanted\n", bytes);
    abort();
}

void *weir_malloc(size_t bytes)
{
    void *memory = malloc(bytes == 0 ? 1 : bytes);
    if (memory == NULL) {
        out_of_memory(bytes);
    }
    return memory;
}

void *weir_calloc(size_t count, size_t bytes)
{
    void *memory = calloc(count == 0 ? 1 : count, bytes == 0 ? 1 : bytes);
    if (memory == NULL) {
        out_of_memory(count * bytes);
    }
    return memory;
}

void *weir_realloc(void *old, size_t bytes)
{
    void *memory = realloc(old, bytes == 0 ? 1 : bytes);
    if (memory == NULL) {
        out_of_memory(bytes);
    }
    return memory;
}

void *weir_memalign(size_t alignment, size_t bytes)
{
    size_t rounded = (bytes + alignment - 1) / alignment * alignment;
    void *memory = aligned_alloc(alignment, rounded == 0 ? alignment : rounded);
    if (memory == NULL) {
        out_of_memory(bytes);
    }
    return memory;
}

char *weir_strdup(const char *text)
{
    return weir_strndup(text, strlen(text));
}

char *weir_strndup(const void *data, size_t len)
{
    char *copy = weir_malloc(len + 1);
    if (len != 0) {
        memcpy(copy, data, len);
    }
    copy[len] = '\0';
    return copy;
}

char *weir_strfmt(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    va_list again;
    va_copy(again, args);
    int len = vsnprintf(NULL, 0, format, args);
    va_end(args);
    weir_assert(len >= 0);
    char *text = weir_malloc((size_t)len + 1);
    (void)vsnprintf(text, (size_t)len + 1, format, again);
    va_end(again);
    return text;
}

void weir_free(void *memory)
{
    free(memory);
}

enum {
    ARENAS_PER_CORE = 8, /* glibc's own rule, which knows of no container's quota */
    ARENA_SPARE_BYTES = 5 << 20, /* librdkafka makes a zstd context of 4 MB for each batch */
    ARENA_PAD_BYTES = 128 << 10, /* glibc's default */
    MAPPED_BYTES_MIN = 32 << 20,
    TRIMMING_BLOCK_BYTES = 64 << 10, /* freeing a smaller block never shortens an arena */
    VISITORS = 32,
    VISITOR_STACK_BYTES = 256 << 10,
};

/* True if whoever started the daemon has set the allocator up. */
static bool is_tuned_outside(void)
{
    const char *tunables = getenv("GLIBC_TUNABLES");
    return tunables != NULL && strstr(tunables, "glibc.malloc.") != NULL;
}

/*
 * Left alone, glibc raises its trim threshold up to 64 MB as large blocks are freed. Each arena then
 * keeps that much at its end, where malloc_trim does not reach it. Setting the threshold stops that,
 * but also freezes the size from which blocks are mapped one by one, so that is set to its maximum.
 */
void weir_malloc_tune(uint32_t cores)
{
    if (is_tuned_outside()) {
        return;
    }
    (void)mallopt(M_TRIM_THRESHOLD, ARENA_SPARE_BYTES);
    (void)mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
    /* Millions of small blocks in fast bins would be merged all at once, inside one step of a task. */
    (void)mallopt(M_MXFAST, 0);
    if (getenv("MALLOC_ARENA_MAX") == NULL) {
        (void)mallopt(M_ARENA_MAX, (int)(cores * ARENAS_PER_CORE));
    }
}

/* Frees a block in this thread's arena, and stays until the remaining visitors have done so too.
 * glibc gives threads that live at the same time different arenas, as far as it has enough. */
static void *visit_arena(void *ctx)
{
    uint32_t *remaining = ctx;
    void *block = malloc(TRIMMING_BLOCK_BYTES);
    __asm__ __volatile__("" : : "r"(block) : "memory"); /* or the compiler would drop both calls */
    free(block);
    pthread_attr_t attributes;
    if (*remaining > 0 && pthread_attr_init(&attributes) == 0) {
        (*remaining)--;
        pthread_t next;
        (void)pthread_attr_setstacksize(&attributes, VISITOR_STACK_BYTES);
        if (pthread_create(&next, &attributes, visit_arena, remaining) == 0) {
            (void)pthread_join(next, NULL);
        }
        (void)pthread_attr_destroy(&attributes);
    }
    return NULL;
}

/* malloc_trim leaves the free end of each thread's arena alone. Only a `free` in that arena gives it
 * back, so some short-lived threads free a block while no spare bytes are allowed. */
static void trim_arena_ends(void)
{
    uint32_t remaining = VISITORS;
    (void)mallopt(M_TRIM_THRESHOLD, 0);
    (void)mallopt(M_TOP_PAD, 0);
    (void)visit_arena(&remaining);
    (void)mallopt(M_TOP_PAD, ARENA_PAD_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, ARENA_SPARE_BYTES);
}

void weir_malloc_trim(void)
{
    if (!is_tuned_outside()) {
        trim_arena_ends();
    }
    (void)malloc_trim(0);
}
