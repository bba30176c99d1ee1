// Compares designs for the key-value state. docs/internals/decisions.md has the figures and the choice.
//
//     apt-get install liblmdb-dev librocksdb-dev
//     c++ -O2 -std=c++17 state_stores.cc -llmdb -lrocksdb -o state_stores
//     ./state_stores DESIGN KEYS VALUE-BYTES PUTS EMPTY-DIRECTORY
//
// DESIGN is lmdb, table (a sorted table in front of LMDB), rocksdb, cached (a hash table in front of RocksDB),
// or files (values and history in append-only files, with an index in LMDB).
// Each put reads the old value, and adds both values to a history of 100,000 revisions. Half of a value is random.
#include <fcntl.h>
#include <lmdb.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <cstring>
#include <map>
#include <random>
#include <unordered_map>

using std::string;

static string number(uint64_t value) {
    value = __builtin_bswap64(value);
    return string(reinterpret_cast<char *>(&value), 8);
}

static void check(bool isDone, const char *action) {
    if (isDone) return;
    fprintf(stderr, "cannot %s\n", action);
    exit(1);
}

struct Store {
    virtual bool get(const string &key, string &value) = 0;
    virtual void put(const string &key, const string &value) = 0;
    virtual void append(uint64_t revision, const string &row) = 0;
    virtual void compact(uint64_t revision) = 0;
    virtual void endBatch() = 0;
    virtual size_t rowBytes() { return 8192; }
};

struct LMDB: Store {
    MDB_env *environment;
    MDB_txn *transaction;
    MDB_dbi values, history;
    static MDB_val bytes(const string &text) { return {text.size(), const_cast<char *>(text.data())}; }
    LMDB(const string &path) {
        mdb_env_create(&environment);
        mdb_env_set_mapsize(environment, 16ul << 30);
        mdb_env_set_maxdbs(environment, 2);
        check(!mdb_env_open(environment, path.c_str(), MDB_WRITEMAP | MDB_NOSYNC | MDB_NORDAHEAD, 0600), "open");
        mdb_txn_begin(environment, nullptr, 0, &transaction);
        mdb_dbi_open(transaction, "values", MDB_CREATE, &values);
        mdb_dbi_open(transaction, "history", MDB_CREATE, &history);
    }
    bool get(const string &key, string &value) override {
        MDB_val name = bytes(key), data;
        if (mdb_get(transaction, values, &name, &data)) return false;
        value.assign(static_cast<char *>(data.mv_data), data.mv_size);
        return true;
    }
    void put(const string &key, const string &value) override {
        MDB_val name = bytes(key), data = bytes(value);
        check(!mdb_put(transaction, values, &name, &data, 0), "put");
    }
    void append(uint64_t revision, const string &row) override {
        string key = number(revision);
        MDB_val name = bytes(key), data = bytes(row);
        check(!mdb_put(transaction, history, &name, &data, MDB_APPEND), "append");
    }
    void compact(uint64_t revision) override {
        MDB_cursor *cursor;
        MDB_val name, data;
        string end = number(revision);
        mdb_cursor_open(transaction, history, &cursor);
        while (!mdb_cursor_get(cursor, &name, &data, MDB_FIRST) && memcmp(name.mv_data, end.data(), 8) < 0) {
            mdb_cursor_del(cursor, 0);
        }
        mdb_cursor_close(cursor);
    }
    void endBatch() override {
        check(!mdb_txn_commit(transaction), "commit");
        mdb_txn_begin(environment, nullptr, 0, &transaction);
    }
    size_t rowBytes() override { return 1400; }
};

struct Table: LMDB {
    std::map<string, string> table;
    std::map<uint64_t, string> files;
    string path;
    size_t tableBytes = 0, fileBytes = SIZE_MAX;
    int file = -1;
    Table(const string &path): LMDB(path), path(path) {}
    bool get(const string &key, string &value) override {
        auto found = table.find(key);
        if (found == table.end()) return LMDB::get(key, value);
        value = found->second;
        return true;
    }
    void put(const string &key, const string &value) override {
        if (table.insert_or_assign(key, value).second) tableBytes += key.size() + value.size() + 96;
    }
    void append(uint64_t revision, const string &row) override {
        if (fileBytes > 8 << 20) {
            close(file);
            files[revision] = path + "/" + std::to_string(revision);
            file = open(files[revision].c_str(), O_WRONLY | O_CREAT, 0600);
            fileBytes = 0;
        }
        fileBytes += write(file, row.data(), row.size());
    }
    void compact(uint64_t revision) override {
        while (files.size() > 1 && std::next(files.begin())->first < revision) {
            unlink(files.begin()->second.c_str());
            files.erase(files.begin());
        }
    }
    void endBatch() override {
        if (tableBytes < 64 << 20) return;
        for (auto &[key, value]: table) LMDB::put(key, value);
        LMDB::endBatch();
        table.clear();
        tableBytes = 0;
    }
    size_t rowBytes() override { return 65536; }
};

// Without the cleaning of old files, which adds one lookup for each put.
struct Files: Table {
    string pending;
    uint64_t end = 0;
    int records;
    char *map;
    Files(const string &path): Table(path) {
        records = open((path + "/records").c_str(), O_RDWR | O_CREAT, 0600);
        map = static_cast<char *>(mmap(nullptr, 16ul << 30, PROT_READ, MAP_SHARED, records, 0));
    }
    bool get(const string &key, string &value) override {
        uint64_t place[2];
        if (!LMDB::get(key, value)) return false;
        memcpy(place, value.data(), 16);
        value.assign(place[0] < end ? map + place[0] : &pending[place[0] - end], place[1]);
        return true;
    }
    void put(const string &key, const string &value) override {
        uint64_t place[3] = {end + pending.size(), value.size()};
        LMDB::put(key, string(reinterpret_cast<char *>(place), 20));
        pending.append(value).append(key);
    }
    void endBatch() override {
        end += write(records, pending.data(), pending.size());
        pending.clear();
        LMDB::endBatch();
    }
};

struct RocksDB: Store {
    rocksdb::DB *database;
    rocksdb::WriteBatch batch;
    uint64_t compacted = 0;
    RocksDB(const string &path) {
        rocksdb::Options options;
        string text =
            "create_if_missing=true;write_buffer_size=32M;compression=kLZ4Compression;bytes_per_sync=256K;"
            "level_compaction_dynamic_level_bytes=true;max_bytes_for_level_base=128M;target_file_size_base=32M;"
            "allow_concurrent_memtable_write=false;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;"
            "block_based_table_factory={block_cache=32M;filter_policy=bloomfilter:10:false};";
        if (getenv("ROCKSDB_OPTIONS")) text += getenv("ROCKSDB_OPTIONS");
        check(rocksdb::GetOptionsFromString(rocksdb::Options(), text, &options).ok(), "read the options");
        check(rocksdb::DB::Open(options, path, &database).ok(), "open");
    }
    bool get(const string &key, string &value) override { return database->Get({}, key, &value).ok(); }
    void put(const string &key, const string &value) override { batch.Put(key, value); }
    void append(uint64_t revision, const string &row) override { batch.Put("h" + number(revision), row); }
    void compact(uint64_t revision) override {
        batch.DeleteRange("h" + number(compacted), "h" + number(revision));
        compacted = revision;
    }
    void endBatch() override {
        rocksdb::WriteOptions options;
        options.disableWAL = true;
        check(database->Write(options, &batch).ok(), "write");
        batch.Clear();
    }
};

struct Cached: RocksDB {
    // One place for each hash value.
    std::vector<std::pair<string, string>> cache{1 << 19};
    using RocksDB::RocksDB;
    auto &place(const string &key) { return cache[std::hash<string>()(key) % cache.size()]; }
    bool get(const string &key, string &value) override {
        auto &entry = place(key);
        if (entry.first != key) {
            if (!RocksDB::get(key, value)) return false;
            entry = {key, value};
        }
        value = entry.second;
        return true;
    }
    void put(const string &key, const string &value) override {
        auto &entry = place(key);
        entry.first = key;
        entry.second = value;
        RocksDB::put(key, value);
    }
};

static double processorSeconds() {
    rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    return usage.ru_utime.tv_sec + usage.ru_stime.tv_sec + (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

// What this process has made Linux write to a disk, without files that were deleted in time.
static double writtenBytes() {
    double written = 0, cancelled = 0, value;
    char name[64];
    FILE *file = fopen("/proc/self/io", "r");
    while (fscanf(file, "%63s %lf", name, &value) == 2) {
        if (!strcmp(name, "write_bytes:")) written = value;
        if (!strcmp(name, "cancelled_write_bytes:")) cancelled = value;
    }
    fclose(file);
    return written - cancelled;
}

int main(int count, char **arguments) {
    check(count == 6, "understand the arguments: DESIGN KEYS VALUE-BYTES PUTS EMPTY-DIRECTORY");
    string design = arguments[1], path = arguments[5];
    uint64_t keyCount = atol(arguments[2]), putCount = atol(arguments[4]);
    Store *store = design == "lmdb" ? static_cast<Store *>(new LMDB(path))
        : design == "table"         ? static_cast<Store *>(new Table(path))
        : design == "files"         ? static_cast<Store *>(new Files(path))
        : design == "rocksdb"       ? static_cast<Store *>(new RocksDB(path))
                                    : static_cast<Store *>(new Cached(path));
    std::mt19937_64 random(1);
    string value(32 + atol(arguments[3]), 'v'), old, row;
    auto key = [](uint64_t index) { return "key/000" + number(index); };
    auto refill = [&] {
        for (size_t at = 0; at + 8 <= value.size() / 2; at += 8) memcpy(&value[at], number(random()).data(), 8);
    };
    for (uint64_t index = 0; index < keyCount; index++) {
        refill();
        store->put(key(index), value);
        if (index % 256 == 255) store->endBatch();
    }
    store->endBatch();
    sync();

    using Clock = std::chrono::steady_clock;
    double begin = processorSeconds(), written = writtenBytes();
    Clock::duration longest{};
    auto start = Clock::now(), batchStart = start;
    for (uint64_t revision = 1; revision <= putCount; revision++) {
        string name = key(random() % keyCount);
        refill();
        store->get(name, old);
        store->put(name, value);
        row.append(name).append(old).append(name).append(value);
        if (row.size() >= store->rowBytes()) {
            store->append(revision, row);
            row.clear();
        }
        if (revision % 16384 == 0 && revision > 100000) store->compact(revision - 100000);
        if (revision % 256) continue;
        store->endBatch();
        longest = std::max(longest, Clock::now() - batchStart);
        batchStart = Clock::now();
    }
    double elapsed = std::chrono::duration<double>(Clock::now() - start).count();
    double putTime = processorSeconds() - begin, putBytes = writtenBytes() - written;
    auto readStart = Clock::now();
    for (int index = 0; index < 200000; index++) check(store->get(key(random() % keyCount), old), "find a key");
    printf(
        "%s, %lu keys: put %.1f µs (%.1f µs of processor time), %.0f bytes written, longest batch %.0f ms; get %.2f µs\n",
        design.c_str(), keyCount, elapsed / putCount * 1e6, putTime / putCount * 1e6, putBytes / putCount,
        std::chrono::duration<double>(longest).count() * 1e3,
        std::chrono::duration<double>(Clock::now() - readStart).count() / 200000 * 1e6);
    fflush(stdout);
    _exit(0);
}
