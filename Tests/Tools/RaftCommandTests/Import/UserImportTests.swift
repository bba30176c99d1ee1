import RaftKeyValueModel
import Testing

@testable import RaftCommand

@Suite("Importing the users of etcd")
struct UserImportTests {
    private let shop = KeyRange(prefix: [1])
    private let cards = KeyRange(prefix: [2])

    private func apply(_ changes: [AccessChange], to rules: AccessRules = AccessRules()) throws -> AccessRules {
        try changes.reduce(rules) { try $0.applying($1) }
    }

    @Test("Users get the rights that they have in etcd, and a second import changes nothing")
    func copy() throws {
        var etcd = AccessRules()
        etcd.roles = [
            "team:shop": [.init(shop, .read), .init(shop, .writeOnly), .init(KeyRange(from: [9], upTo: [3]), .read)],
            "root": [], "é": [],
        ]
        for (user, roles) in ["shop": ["team:shop", "gone", "é"], "root": ["root"], "a@b": ["root"]] {
            etcd.users[user, default: .init()].roles = Set(roles)
        }
        let plan = UserImport(from: etcd, to: AccessRules())
        let own = try apply(plan.changes)
        for user in ["shop", "root"] { #expect(own.rights(of: user) == etcd.rights(of: user)) }
        #expect(plan.skipped == [#"role "é""#, #"user "a@b""#] && plan.conflicts.isEmpty && !own.isEnforced)
        #expect(UserImport(from: etcd, to: own).changes.isEmpty)
    }

    @Test("Users and roles with other rights are conflicts, and lose those before they get new ones")
    func conflicts() throws {
        let common: [AccessChange] = [.addRole("r"), .addUser("u")]
        let etcd = try apply(common + [.grantPermission(role: "r", .init(shop, .read)), .grantRole(user: "u", "r")])
        var own = try apply(common + [.grantPermission(role: "r", .init(cards, .read)), .addUser("local")])
        let plan = UserImport(from: etcd, to: own)
        #expect(plan.conflicts == ["role r", "user u"] && plan.others == ["local"])
        for change in plan.changes {
            own = try own.applying(change)
            #expect(!own.rights(of: "u").readable.contains(cards))
        }
        #expect(own.rights(of: "u") == etcd.rights(of: "u"))
    }

    @Test("An import of a prefix neither gives nor takes rights outside it")
    func prefix() throws {
        var etcd = AccessRules()
        etcd.roles = ["shop": [.init(shop, .read)], "cards": [.init(cards, .read)], "all": [.init(KeyRange(), .read)]]
        for (user, roles) in ["u": ["shop", "cards", "all"], "root": ["root"]] {
            etcd.users[user, default: .init()].roles = Set(roles)
        }
        let plan = UserImport(from: etcd, to: AccessRules(), within: shop)
        var own = try apply(plan.changes)
        #expect(own.rights(of: "u").readable.ranges == [shop] && own.users["root"] == nil)
        #expect(plan.wideRoles == ["all", "cards", "root"])
        own = try apply(UserImport(from: etcd, to: own, within: cards).changes, to: own)
        #expect(own.users["u"]?.roles == ["shop", "cards"])
        #expect(UserImport(from: etcd, to: own, within: shop).changes.isEmpty)
    }

    @Test("A user that etcd lacks is noticed if its role would change")
    func bystander() throws {
        let etcd = try apply([.addRole("r"), .grantPermission(role: "r", .init(shop, .read))])
        let local: [AccessChange] = [.addUser("local"), .grantRole(user: "local", "r")]
        #expect(UserImport(from: etcd, to: try apply([.addRole("r")] + local)).bystanders == ["user local (role r)"])
        #expect(UserImport(from: etcd, to: try apply(local, to: etcd)).bystanders.isEmpty)
    }

    @Test(
        "An import is refused exactly if guarded keys would become open", arguments: [true, false, nil], [true, false])
    func refusal(inEtcd: Bool?, inCluster: Bool) {
        let permissions = ImportPermissions(inEtcd: inEtcd, inCluster: inCluster)
        let isRefused = (try? permissions.check()) == nil
        #expect(isRefused == (inEtcd == true && !inCluster))
        #expect(permissions.text(copiesUsers: false).contains("--users") == (inEtcd == true))
    }

    @Test("The refusal and the end of an import both say to take the importer's grant back")
    func lastStep() {
        let refusal = #expect(throws: Failure.self) { try ImportPermissions(inEtcd: true, inCluster: false).check() }
        #expect(refusal?.message.contains(#"raft auth revoke NAME """#) == true)
        let step = ImportPermissions(inEtcd: true, inCluster: true).lastStep(for: "app")
        #expect(step?.contains(#"raft auth revoke app """#) == true)
        #expect(ImportPermissions(inEtcd: false, inCluster: true).lastStep(for: "app") == nil)
    }
}
