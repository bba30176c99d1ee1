import CSQLite
import Foundation

/// Prevents SQL from the log from doing anything whose result could differ between members, or after a restart.
///
/// - SQLite lists its functions that are not deterministic, and its virtual tables. Both are refused.
/// - SQLite asks for permission for each action of a statement (`sqlite3_set_authorizer`). Only the actions listed here
///   are allowed.
/// - The refused functions are also replaced, because SQLite does not ask for permission for functions in a `DEFAULT`.
final class SQLGuard {
    private let connection: Connection
    /// The table that belongs to the state machine.
    private let reserved: String
    private let madeUpTables: Set<String>
    /// Functions whose results can differ between members.
    private let madeUpFunctions: Set<String>
    private var isOn = false
    /// The reason why the current statement is refused, or nil if it is allowed.
    private var reason: String?

    init(_ connection: Connection, reserving reserved: String) throws {
        self.connection = connection
        self.reserved = reserved
        // Such as `dbstat`, which shows pages. The `pragma_…` tables are not listed here, but need permission for the
        // PRAGMA.
        let modules = try connection.run(
            "SELECT name FROM pragma_module_list WHERE name NOT IN ('json_each', 'json_tree')")
        madeUpTables = Set(modules.compactMap(\.first?.description))
        // Such as random() and CURRENT_TIMESTAMP, sqlite_version(), and changes() and last_insert_rowid(), whose state
        // is lost by a restart. 2048 is SQLITE_DETERMINISTIC.
        let functions = try connection.run(
            "SELECT name, narg FROM pragma_function_list WHERE type = 's' AND NOT flags & 2048")
        madeUpFunctions = Set(functions.compactMap { $0.first?.description.lowercased() })
            .union(Self.clocks).union(Self.roughMath)
        // SQLite prefers a function with the exact number of arguments to one with any number, so each needs a
        // replacement.
        for function in functions {
            guard case (.text(let name)?, .integer(let count)?) = (function.first, function.last) else { continue }
            try replaceFunction(name, Int32(clamping: count))
        }
        for name in madeUpFunctions { try replaceFunction(name, -1) }

        // Larger values are refused, so that the result does not depend on how much memory a member has.
        sqlite3_limit(connection.handle, SQLITE_LIMIT_LENGTH, 1 << 20)
        let me = Unmanaged.passUnretained(self).toOpaque()  // the connection is not used after this object is released
        sqlite3_set_authorizer(
            connection.handle,
            { me, action, first, second, _, _ in
                guard let me else { return SQLITE_DENY }
                let (first, second) = (first.map { String(cString: $0) }, second.map { String(cString: $0) })
                let mine = Unmanaged<SQLGuard>.fromOpaque(me).takeUnretainedValue()
                return mine.allows(action, first ?? "", second ?? "") ? SQLITE_OK : SQLITE_DENY
            }, me)
        sqlite3_update_hook(
            connection.handle,
            { me, _, _, table, rowid in
                guard let me, rowid == .max else { return }
                Unmanaged<SQLGuard>.fromOpaque(me).takeUnretainedValue().reason =
                    "the largest rowid is refused: after it SQLite chooses rowids at random"
            }, me)
    }

    deinit {
        sqlite3_set_authorizer(connection.handle, nil, nil)
        sqlite3_update_hook(connection.handle, nil, nil)
    }

    /// Runs SQL that a client has sent.
    ///
    /// - Throws: An error. Its ``SQLiteError/isOfTheStatement`` says whether the statement was refused, by this type or
    ///   by SQLite.
    func run(_ sql: String, _ arguments: [Value]) throws -> [[Value]] {
        (isOn, reason) = (true, nil)
        defer { isOn = false }
        do {
            let rows = try connection.run(sql, arguments, allowsExplain: false)
            guard let reason else { return rows }
            throw SQLiteError(code: SQLITE_AUTH, message: reason)
        } catch let error as SQLiteError {
            // The reason counts, whatever error SQLite reports. After the largest rowid it may report that the disk is
            // full.
            guard let reason else { throw error }
            throw SQLiteError(code: SQLITE_AUTH, message: reason)
        }
    }

    /// SQLite considers these deterministic, except with 'now' or 'localtime' as an argument.
    private static let clocks = ["date", "time", "datetime", "julianday", "strftime", "unixepoch", "timediff"]
    /// These come from the C library, which may round the last digit differently on another processor. Functions that
    /// IEEE 754 rounds exactly are allowed: sqrt, ceil, floor, trunc, mod, degrees, radians.
    private static let roughMath = [
        "acos", "acosh", "asin", "asinh", "atan", "atan2", "atanh", "cos", "cosh", "exp", "ln", "log", "log10", "log2",
        "pow", "power", "sin", "sinh", "tan", "tanh",
    ]

    private static let allowed: Set<Int32> = [
        SQLITE_SELECT, SQLITE_READ, SQLITE_FUNCTION, SQLITE_RECURSIVE, SQLITE_INSERT, SQLITE_UPDATE, SQLITE_DELETE,
        SQLITE_CREATE_TABLE, SQLITE_CREATE_INDEX, SQLITE_CREATE_VIEW, SQLITE_CREATE_TRIGGER, SQLITE_ALTER_TABLE,
        SQLITE_DROP_TABLE, SQLITE_DROP_INDEX, SQLITE_DROP_VIEW, SQLITE_DROP_TRIGGER, SQLITE_REINDEX,
    ]
    /// The names of the refused actions that are most likely to occur.
    private static let refused: [Int32: String] = [
        SQLITE_PRAGMA: "PRAGMA", SQLITE_ATTACH: "ATTACH", SQLITE_DETACH: "DETACH", SQLITE_ANALYZE: "ANALYZE",
        SQLITE_TRANSACTION: "TRANSACTION", SQLITE_SAVEPOINT: "SAVEPOINT", SQLITE_CREATE_VTABLE: "VIRTUAL TABLE",
        SQLITE_DROP_VTABLE: "VIRTUAL TABLE", SQLITE_CREATE_TEMP_TABLE: "TEMP TABLE",
        SQLITE_CREATE_TEMP_INDEX: "TEMP INDEX", SQLITE_CREATE_TEMP_VIEW: "TEMP VIEW",
        SQLITE_CREATE_TEMP_TRIGGER: "TEMP TRIGGER",
    ]

    private func allows(_ action: Int32, _ first: String, _ second: String) -> Bool {
        guard isOn else { return true }
        if !Self.allowed.contains(action) {
            reason =
                "\(Self.refused[action] ?? "action \(action)") \(first) is refused: a command is a transaction on this"
            reason? += " database only, with the same result on every member"
        } else if first.lowercased() == reserved || second.lowercased() == reserved {
            reason = "\(reserved) is reserved for the state machine"
        } else if action == SQLITE_READ, madeUpTables.contains(first.lowercased()) {
            reason = "\(first) is refused: its contents differ between members"
        } else if action == SQLITE_FUNCTION, madeUpFunctions.contains(second.lowercased()) {
            reason = Self.reason(against: second)
        } else if action == SQLITE_CREATE_TABLE, first.lowercased() == "sqlite_sequence" {
            // SQLite creates this table together with the first AUTOINCREMENT table.
            reason = "AUTOINCREMENT is refused: its counter can reach the maximum without a row, and the next row would"
            reason? += " stop every member; use INTEGER PRIMARY KEY alone, which numbers rows the same everywhere"
        }
        return reason == nil
    }

    private static func reason(against function: String) -> String {
        "\(function) is refused: its result can differ between members; pass the value as an argument"
    }

    private func replaceFunction(_ name: String, _ argumentCount: Int32) throws {
        try connection.check(
            sqlite3_create_function_v2(
                connection.handle, name, argumentCount, SQLITE_UTF8, strdup(name),
                { context, _, _ in
                    let name = sqlite3_user_data(context).map {
                        String(cString: $0.assumingMemoryBound(to: CChar.self))
                    }
                    sqlite3_result_error(context, SQLGuard.reason(against: name ?? ""), -1)
                }, nil, nil, { free($0) }))
    }
}
