// What the kernel alone asks for the workloads of the first table in docs/reference/benchmarks.md: a program that receives batches, writes them to one file for each
// partition, answers, and sends them on by sendfile. It checks and remembers nothing else, trusts every byte, listens on loopback only and is no broker.
//
// bench/floor builds and runs it. It speaks one old version of each request, whose fields are read and written in their order by their bytes. One thread owns everything.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>
#include <time.h>
#include <unistd.h>

enum { PRODUCE = 0, FETCH = 1, LIST_OFFSETS = 2, METADATA = 3, API_VERSIONS = 18, CREATE_TOPICS = 19, DELETE_TOPICS = 20, INIT_PRODUCER_ID = 22 };

enum { TOPICS_MAX = 64, CLIENTS_MAX = 4096, SLICES_MAX = 1024, IN_BYTES = 128 << 20, OUT_BYTES = 4 << 20, WRITE_BYTES = 128 << 10 };

enum { UNKNOWN_TOPIC = 3, LAST_OFFSET_DELTA_AT = 23 };

typedef struct {
    int64_t offset, position;
} Place;

typedef struct {
    int file, batches, room;
    Place *places;
} Partition; // places[batches] is the end

typedef struct {
    char name[256];
    int count;
    Partition *partitions;
} Topic;

typedef struct {
    int at, file;
    off_t position;
    size_t length;
} Slice; // leaves behind the byte `at` of the answers

typedef struct {
    int socket, filled, written, sent, slices, slicesSent, isBlocked;
    int64_t waitsUntilMs; // not 0 while the first request is a fetch that has found nothing
    uint8_t *memory, *in, *out;
    Slice slice[SLICES_MAX];
} Client;

static Topic topics[TOPICS_MAX];
static Client *clients[CLIENTS_MAX], *client;
static int poller, port, clientsEnd, hasGrown;
static const char *directory;
static uint8_t *at;

static void need(int holds, const char *what) {
    if (!holds) {
        perror(what);
        exit(1);
    }
}

static int64_t nowMs(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static int64_t get(int bytes) {
    int64_t v = (int8_t)*at++;
    while (--bytes) v = v * 256 + *at++;
    return v;
}

static void skipText(void) {
    int length = get(2);
    at += length > 0 ? length : 0;
}

static void set(uint8_t *to, int bytes, int64_t v) {
    while (bytes--) {
        to[bytes] = v;
        v >>= 8;
    }
}

static void put(int bytes, int64_t v) {
    set(client->out + client->written, bytes, v);
    client->written += bytes;
}

static void putText(const char *text) {
    put(2, strlen(text));
    while (*text) put(1, *text++);
}

static int echoCount(void) {
    int count = get(4);
    put(4, count);
    return count;
}

static char name[256];

static Topic *find(const char *wanted) {
    for (Topic *topic = topics; topic < topics + TOPICS_MAX; topic++)
        if (!strcmp(topic->name, wanted)) return topic;
    return NULL;
}

static Topic *getTopic(void) {
    int length = get(2);
    memcpy(name, at, length);
    name[length] = 0;
    at += length;
    return find(name);
}

static Topic *echoTopic(void) {
    Topic *topic = getTopic();
    putText(name);
    return topic;
}

static void apiVersions(void) {
    static const int served[][2] = {{PRODUCE, 8}, {FETCH, 11}, {LIST_OFFSETS, 5}, {METADATA, 8}, {CREATE_TOPICS, 4}, {DELETE_TOPICS, 3}, {INIT_PRODUCER_ID, 1}};
    put(2, 0), put(1, 8);
    for (int i = 0; i < 7; i++) put(2, served[i][0]), put(2, served[i][1]), put(2, served[i][1]), put(1, 0);
    put(4, 0), put(1, 0);
}

static void metadata(void) {
    put(4, 0), put(4, 1), put(4, 1), putText("127.0.0.1"), put(4, port), put(2, -1), putText("floor"), put(4, 1); // the one broker, the cluster, its controller
    int count = get(4);
    put(4, count < 0 ? 0 : count);
    while (count-- > 0) {
        Topic *topic = getTopic();
        put(2, topic ? 0 : UNKNOWN_TOPIC), putText(name), put(1, 0), put(4, topic ? topic->count : 0);
        for (int i = 0; topic && i < topic->count; i++) {
            put(2, 0), put(4, i), put(4, 1), put(4, 0);            // error, index, leader, epoch
            put(4, 1), put(4, 1), put(4, 1), put(4, 1), put(4, 0); // replicas, those in sync, none offline
        }
        put(4, 0);
    }
    put(4, 0);
}

static void createTopics(void) {
    put(4, 0);
    for (int left = echoCount(); left--; put(2, 0), put(2, -1)) {
        echoTopic();
        Topic *topic = find("");
        strcpy(topic->name, name);
        topic->count = get(4), at += 10;
        topic->partitions = calloc(topic->count, sizeof(Partition));
        for (int i = 0; i < topic->count; i++) {
            topic->partitions[i] = (Partition){open(directory, O_TMPFILE | O_RDWR, 0600), 0, 16, calloc(16, sizeof(Place))};
            need(topic->partitions[i].file >= 0, directory);
        }
    }
}

static void deleteTopics(void) {
    put(4, 0);
    for (int left = echoCount(); left--; put(2, 0)) {
        Topic *topic = echoTopic();
        if (!topic) continue;
        for (int i = 0; i < topic->count; i++) close(topic->partitions[i].file), free(topic->partitions[i].places);
        free(topic->partitions);
        topic->name[0] = 0;
    }
}

static int64_t append(Partition *partition, uint8_t *batch, int length) {
    Place end = partition->places[partition->batches];
    set(batch, 8, end.offset);
    // In pieces, as FileDiskFile writes.
    for (int done = 0, bytes; done < length; done += bytes) {
        bytes = WRITE_BYTES - (length > WRITE_BYTES ? (end.position + done) % WRITE_BYTES : 0);
        need((bytes = pwrite(partition->file, batch + done, bytes < length - done ? bytes : length - done, end.position + done)) > 0, "pwrite");
    }
    if (++partition->batches == partition->room) partition->places = realloc(partition->places, (partition->room *= 2) * sizeof(Place));
    partition->places[partition->batches] = (Place){end.offset + be32toh(*(uint32_t *)(batch + LAST_OFFSET_DELTA_AT)) + 1, end.position + length};
    hasGrown = 1;
    return end.offset;
}

static void produce(void) {
    skipText(), at += 6; // transaction, acks, timeout
    for (int topicsLeft = echoCount(); topicsLeft--;) {
        Topic *topic = echoTopic();
        for (int left = echoCount(); left--;) {
            int index = echoCount(), length = get(4);
            put(2, 0), put(8, append(topic->partitions + index, at, length)), put(8, -1), put(8, 0), put(4, 0), put(2, -1); // error, offset, time, start, no remarks
            at += length;
        }
    }
    put(4, 0);
}

// Every reader begins at the start.
static void listOffsets(void) {
    at += 5, put(4, 0);
    for (int topicsLeft = echoCount(); topicsLeft--;) {
        echoTopic();
        for (int left = echoCount(); left--; at += 12) echoCount(), put(2, 0), put(8, -1), put(8, 0), put(4, 0);
    }
}

// Bytes of records in the answer; -1 where the fetch has to wait for some.
static int fetch(void) {
    at += 4;
    int waitMs = get(4), bytes = 0;
    at += 17, put(4, 0), put(2, 0), put(4, 0); // no limit but of each partition, no session
    for (int topicsLeft = echoCount(); topicsLeft--;) {
        Topic *topic = echoTopic();
        for (int left = echoCount(); left--;) {
            Partition *partition = topic->partitions + echoCount();
            int64_t offset = (at += 4, get(8)), bytesMax = (at += 8, get(4));
            Place *end = partition->places + partition->batches, *from = end, *to;
            while (from->offset > offset) from--;
            for (to = from; to < end && (to == from || to[1].position - from->position <= bytesMax);) to++;
            put(2, 0), put(8, end->offset), put(8, end->offset), put(8, 0); // error, high watermark, last stable offset, start
            put(4, -1), put(4, -1), put(4, to->position - from->position);  // nothing aborted, no other replica, the records
            if (to > from) client->slice[client->slices++] = (Slice){client->written, partition->file, from->position, to->position - from->position};
            bytes += to->position - from->position;
        }
    }
    if (!bytes && !client->waitsUntilMs) client->waitsUntilMs = nowMs() + waitMs;
    if (!bytes && nowMs() < client->waitsUntilMs) return -1;
    client->waitsUntilMs = 0;
    return bytes;
}

// False where the request stays, to be tried again.
static int answer(void) {
    int start = client->written, key = get(2), sliced = 0;
    at += 2, put(4, 0), echoCount(), skipText();
    switch (key) {
        case PRODUCE: produce(); break;
        case FETCH: sliced = fetch(); break;
        case LIST_OFFSETS: listOffsets(); break;
        case METADATA: metadata(); break;
        case API_VERSIONS: apiVersions(); break;
        case CREATE_TOPICS: createTopics(); break;
        case DELETE_TOPICS: deleteTopics(); break;
        case INIT_PRODUCER_ID: put(4, 0), put(2, 0), put(8, 1), put(2, 0); break;
    }
    set(client->out + start, 4, client->written - start - 4 + sliced);
    if (sliced < 0) client->written = start;
    return sliced >= 0;
}

static void block(int isBlocked) {
    if (client->isBlocked != isBlocked) {
        client->isBlocked = isBlocked;
        epoll_ctl(poller, EPOLL_CTL_MOD, client->socket, &(struct epoll_event){isBlocked ? EPOLLOUT : EPOLLIN, {.fd = client->socket}});
    }
}

static void sendAnswers(void) {
    for (;;) {
        Slice *slice = client->slicesSent < client->slices ? client->slice + client->slicesSent : NULL;
        int wanted = (slice ? slice->at : client->written) - client->sent;
        if (!wanted && !slice) break;
        ssize_t sent = wanted ? send(client->socket, client->out + client->sent, wanted, slice ? MSG_MORE : 0)
                              : sendfile(client->socket, slice->file, &slice->position, slice->length);
        if (sent < 0 && errno == EAGAIN) return block(1);
        if (sent < 0) break;
        if (wanted)
            client->sent += sent;
        else if (!(slice->length -= sent))
            client->slicesSent++;
    }
    client->sent = client->written = client->slices = client->slicesSent = 0;
    block(0);
}

static void work(void) {
    int used = 0, length;
    while (client->filled - used >= 4 && (at = client->in + used, length = get(4) + 4) <= client->filled - used && answer()) used += length;
    if (used) memmove(client->in, client->in + used, client->filled -= used), sendAnswers();
}

// The rest of a request that has begun, and else a first look that is short enough to be moved.
static void receive(void) {
    int whole = client->filled < 4 ? 0 : (at = client->in, get(4) + 4);
    ssize_t count = recv(client->socket, client->in + client->filled, whole > client->filled ? whole - client->filled : 64 << 10, 0);
    if (count > 0) {
        client->filled += count, work();
    } else if (count == 0 || errno != EAGAIN) {
        close(client->socket), clients[client->socket] = NULL;
        free(client->memory), free(client->out), free(client);
    }
}

static void watch(int socket) { need(!epoll_ctl(poller, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {.fd = socket}}), "epoll_ctl"); }

static void welcome(int listener) {
    int socket = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    need(socket >= 0 && socket < CLIENTS_MAX, "accept");
    setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    clients[socket] = client = calloc(1, sizeof(Client));
    client->socket = socket, client->memory = malloc(IN_BYTES), client->out = malloc(OUT_BYTES);
    client->in = client->memory + 2048; // as BufferLease has it
    clientsEnd = socket < clientsEnd ? clientsEnd : socket + 1;
    watch(socket);
}

int main(int count, char **arguments) {
    if (count != 3) return fputs("usage: floor DIRECTORY PORT\n", stderr), 2;
    directory = arguments[1], port = atoi(arguments[2]);
    signal(SIGPIPE, SIG_IGN);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    need(!bind(listener, (struct sockaddr *)&address, sizeof address) && !listen(listener, 128), "listen");
    poller = epoll_create1(0), watch(listener);
    for (;;) {
        struct epoll_event events[64];
        int ready = epoll_wait(poller, events, 64, 100);
        for (int i = 0; i < ready; i++) {
            if (events[i].data.fd == listener)
                welcome(listener);
            else if ((client = clients[events[i].data.fd])->isBlocked)
                sendAnswers();
            else
                receive();
        }
        for (int i = 0; (hasGrown || !ready) && i < clientsEnd; i++)
            if ((client = clients[i]) && client->waitsUntilMs) work();
        hasGrown = 0;
    }
}
