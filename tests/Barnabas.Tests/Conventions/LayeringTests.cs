using System.Text.RegularExpressions;
using System.Xml.Linq;
using Barnabas.Shared;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks the dependencies between projects, namespaces and packages. A new project must be added to the table.</summary>
public sealed class LayeringTests
{
    private static readonly Dictionary<string, string[]> References = new()
    {
        ["Barnabas.Base"] = [],
        ["Barnabas.Aspire.Hosting"] = [],
        ["Barnabas.Schemas"] = [],
        ["Barnabas.Messages.Generator"] = [],
        ["Barnabas.Messages"] = ["Barnabas.Base", "Barnabas.Messages.Generator"],
        ["Barnabas.Protocol"] = ["Barnabas.Messages"],
        ["Barnabas.Log"] = ["Barnabas.Protocol"],
        ["Barnabas.Cluster"] = ["Barnabas.Log"],
        ["Barnabas.Client"] = ["Barnabas.Protocol"],
        ["Barnabas.Client.Avro"] = ["Barnabas.Client"],
        ["Barnabas.Client.JsonSchema"] = ["Barnabas.Client"],
        ["Barnabas.Client.Protobuf"] = ["Barnabas.Client"],
        ["Barnabas.Embedded.Registry"] = ["Barnabas.Client", "Barnabas.Registry"],
        ["Barnabas.Extensions.Hosting"] = ["Barnabas.Client"],
        ["Barnabas.Broker"] = ["Barnabas.Cluster", "Barnabas.Client"],
        ["Barnabas.Connect"] = ["Barnabas.Client"],
        ["Barnabas.Operations"] = ["Barnabas.Client", "Barnabas.Schemas"],
        ["Barnabas.WebConsole"] = ["Barnabas.Client", "Barnabas.Operations", "Barnabas.WebHosting"],
        ["Barnabas.WebHosting"] = [],
        ["Barnabas.Registry"] = ["Barnabas.Broker", "Barnabas.Schemas", "Barnabas.WebHosting"],
        ["Barnabas.App"] =
        [
            "Barnabas.Broker",
            "Barnabas.Client",
            "Barnabas.Connect",
            "Barnabas.Operations",
            "Barnabas.Registry",
            "Barnabas.WebConsole",
        ],
    };

    /// <summary>The packages that each product project may reference.</summary>
    private static readonly Dictionary<string, string[]> Packages = new()
    {
        ["Barnabas.Messages.Generator"] = ["Microsoft.CodeAnalysis.CSharp"],
        ["Barnabas.Protocol"] = ["K4os.Compression.LZ4", "Snappier", "System.IO.Hashing", "ZstdSharp.Port"],
        ["Barnabas.Extensions.Hosting"] = ["Microsoft.Extensions.Diagnostics.HealthChecks.Abstractions"],
        ["Barnabas.Aspire.Hosting"] = ["Aspire.Hosting", "Nerdbank.MessagePack"],
        ["Barnabas.Client.Avro"] = ["Apache.Avro"],
        ["Barnabas.Client.Protobuf"] = ["Google.Protobuf"],
        ["Barnabas.Cluster"] = ["System.IO.Hashing"],
        ["Barnabas.Broker"] = ["Microsoft.IdentityModel.JsonWebTokens"],
        ["Barnabas.Connect"] = ["Npgsql"],
        ["Barnabas.Schemas"] = ["protobuf-net.Reflection"],
        ["Barnabas.WebConsole"] = ["RazorSlices"],
        ["Barnabas.App"] = ["AWSSDK.S3", "AWSSDK.SecurityToken", "System.CommandLine", "YamlDotNet"],
    };

    private static readonly Dictionary<string, string[]> ForbiddenNamespaces = new()
    {
        ["src/Barnabas.Cluster/Raft"] = ["Barnabas.Cluster.Groups", "Barnabas.Cluster.Transactions"],
        ["src/Barnabas.Cluster/Groups"] = ["Barnabas.Cluster.Raft", "Barnabas.Cluster.Transactions"],
        ["src/Barnabas.Cluster/Transactions"] = ["Barnabas.Cluster.Raft", "Barnabas.Cluster.Groups"],
        ["tests/Barnabas.Simulation"] = ["Barnabas.Broker.Platform"],
    };

    /// <summary>The top-level folders of two projects. A folder may import only the folders on earlier lines.</summary>
    private static readonly Dictionary<string, string[]> FolderOrder = new()
    {
        ["Barnabas.Cluster"] =
        [
            "Metadata Quotas",
            "Topics",
            "Partitions Raft Security",
            "Budgets Reading",
            "Journal LogManagement Replication StateMachines",
            "Repair Schemas ShareState Transactions",
            "Groups Mirroring Tiering",
            "Controller Schedules",
            "Shares",
        ],
        ["Barnabas.Broker"] =
        [
            "ColdReading Config Framing Logging Traffic",
            "Features Platform Quotas",
            "Budgets LogManagement OAuth",
            "LocalCluster Peers",
            "Network Raft ShareState",
            "Faults Reading Security Writing",
            "ControllerClient",
            "Coordinators Replication Schemas",
            "Mirroring Shares Tiering",
            "Metrics Schedules",
            "Handlers Http",
            "Membership",
            "Healing",
            "Node",
            "Embedding",
        ],
    };

    /// <summary>The imports against that order. This list may only shrink.</summary>
    private static readonly (string From, string To)[] UpwardImports =
    [
        // A replica owns its leader's and follower's state, which read and change the replica in the same turn.
        ("Barnabas.Cluster.Partitions", "Replication"),
        // A shard ends its turn with one write to the journal, which then completes the appends and flushes of the shard's replicas.
        ("Barnabas.Cluster.Partitions", "Journal"),
        // A connection authenticates and authorizes each request itself, so that no handler can be reached without these steps.
        ("Barnabas.Broker.Network", "Security"),
    ];

    [Fact]
    [Trait("Category", "Slow")]
    public void Folders_import_only_lower_folders()
    {
        static int GetLevel(string project, string folder)
        {
            var level = Array.FindIndex(FolderOrder[project], line => line.Split(' ').Contains(folder));
            Assert.True(level >= 0, $"Add {project}/{folder} to {nameof(FolderOrder)}.");
            return level;
        }

        var upward = (
            from project in FolderOrder.Keys
            from file in Sources.CSharp($"src/{project}")
            let path = file.Path.Split('/')
            // Every folder sees the types in a project's root without an import, so only the embedded broker may be there and use the
            // folders.
            where !path[2].StartsWith("Embedded", StringComparison.Ordinal)
            let level = path.Length > 3 ? GetLevel(project, path[2]) : 0
            from import in FindImports(file, project)
            where import != path[2] && GetLevel(project, import) >= level
            select (Pair: ($"{project}.{path[2]}", import), Finding: $"{file.Path} imports {import}")
        ).ToList();
        Sources.AssertNone(
            "Move the shared type to a lower folder, or pass it in:",
            upward.Where(use => !UpwardImports.Contains(use.Pair)).Select(use => use.Finding)
        );
        Sources.AssertNone(
            "Remove the exceptions that are not needed:",
            UpwardImports.Except(upward.Select(use => use.Pair)).Select(pair => $"{pair}")
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void The_partition_core_names_no_feature()
    {
        string[] core =
        [
            "Log",
            "Protocol/Records",
            "Cluster/Partitions",
            "Cluster/Reading",
            "Cluster/Replication",
            "Cluster/Journal",
            "Cluster/LogManagement",
            "Broker/ColdReading",
            "Broker/Writing",
        ];
        var findings =
            from file in Sources.CSharp([.. core.Select(folder => $"src/Barnabas.{folder}")])
            from name in file.Tree.DescendantTokens()
            where
                name.IsKind(SyntaxKind.IdentifierToken)
                && Regex.IsMatch(name.Text, "[mM]irror|^Schedules$|^Shares$|Scheduler|ScheduleTarget")
            select $"{file.GetLocation(name.Parent!)}: {name}";
        Sources.AssertNone("Use one of the extension points in docs/internals/architecture.md:", findings);
    }

    [Fact]
    public void Projects_reference_only_lower_layers()
    {
        var findings = new List<string>();
        foreach (var (name, project) in Projects())
        {
            if (!References.TryGetValue(name, out var allowed))
            {
                findings.Add($"{name} is not in the table of {nameof(LayeringTests)}");
                continue;
            }

            var references = project
                .Descendants("ProjectReference")
                .Select(reference => Path.GetFileNameWithoutExtension(((string?)reference.Attribute("Include") ?? "").Replace('\\', '/')));
            findings.AddRange(references.Where(to => !allowed.Contains(to)).Select(to => $"{name} references {to}"));
        }

        Sources.AssertNone("Base < Messages < Protocol < Log < Cluster < Broker < App; nothing else is allowed:", findings);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Product_projects_use_only_the_listed_packages()
    {
        var findings =
            from entry in Projects()
            from package in entry.Project.Descendants("PackageReference")
            let id = (string?)package.Attribute("Include")
            where !Packages.GetValueOrDefault(entry.Name, []).Contains(id)
            select $"{entry.Name} uses {id}";
        Sources.AssertNone("A new package needs a row in docs/internals/dependencies.md and in this test:", findings);
    }

    [Fact]
    public void Every_package_has_a_row_in_the_dependencies_page()
    {
        var page = File.ReadAllText(Checkout.At("docs/internals/dependencies.md"));
        var versions = XDocument.Load(Checkout.At("Directory.Packages.props")).Descendants("PackageVersion");
        var missing = versions
            .Select(package => (string)package.Attribute("Include")!)
            .Where(id => !page.Contains($"| {id} |", StringComparison.Ordinal));
        Sources.AssertNone("Add the license and purpose of these packages to docs/internals/dependencies.md:", missing);
    }

    [Fact]
    public void Every_project_has_a_lock_file_and_is_in_the_solution()
    {
        var solution = File.ReadAllText(Checkout.At("Barnabas.slnx"));
        var projects = Sources.All.Select(file => file.Path).Where(path => path.EndsWith(".csproj", StringComparison.Ordinal)).ToList();
        var missing = projects
            .Where(path => !File.Exists(Checkout.At(Path.GetDirectoryName(path) + "/packages.lock.json")))
            .Select(path => $"{path}: packages.lock.json is missing");
        var outside = projects
            .Where(path => !solution.Contains($"\"{path}\"", StringComparison.Ordinal))
            .Select(path => $"{path}: not in Barnabas.slnx");
        Sources.AssertNone("Every project needs a lock file and an entry in the solution:", missing.Concat(outside));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Independent_namespaces_do_not_reference_each_other()
    {
        var findings =
            from rule in ForbiddenNamespaces
            from file in Sources.CSharp(rule.Key)
            from name in file.Tree.DescendantNodes().OfType<NameSyntax>()
            where name is QualifiedNameSyntax && rule.Value.Any(forbidden => IsWithin(name.ToString(), forbidden))
            select $"{file.GetLocation(name)} references {name}";
        Sources.AssertNone(
            "Raft, Groups and Transactions must be independent, and the simulator must not use the platform layer:",
            findings
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Namespaces_equal_their_folders()
    {
        var findings =
            from file in Sources.CSharp()
            from declared in file.Tree.DescendantNodes().OfType<BaseNamespaceDeclarationSyntax>()
            let expected = GetExpectedNamespace(file.Path)
            where declared.Name.ToString() != expected || declared is NamespaceDeclarationSyntax
            select $"{file.GetLocation(declared)}: namespace {declared.Name}, expected file-scoped {expected}";
        Sources.AssertNone("Each namespace must match its folder:", findings);
    }

    // Returns the top-level folders that a file names, in a using directive or as the qualifier of one of their types.
    private static IEnumerable<string> FindImports(SourceFile file, string project) =>
        from name in file.Tree.DescendantNodes()
        where name is QualifiedNameSyntax or MemberAccessExpressionSyntax
        let text = string.Concat(name.DescendantTokens())
        let match = Regex.Match(text, $@"^(global::)?(?<full>Barnabas\.)?(?<project>{project.Split('.')[1]}\.)?(?<path>[A-Z][\w.]*)")
        let parts = match.Groups["path"].Value.Split('.')
        let path = Checkout.At($"src/{project}/{string.Join('/', parts)}")
        where
            match.Groups["full"].Success
                ? match.Groups["project"].Success && Directory.Exists(path)
                : parts.Length > 1 && File.Exists(path + ".cs")
        select parts[0];

    private static string GetExpectedNamespace(string path)
    {
        var folders = path.Split('/')[1..^1];
        return folders[0] == "Shared" ? "Barnabas.Shared" : string.Join('.', folders);
    }

    private static bool IsWithin(string name, string outer) => name == outer || name.StartsWith(outer + ".", StringComparison.Ordinal);

    private static IEnumerable<(string Name, XDocument Project)> Projects() =>
        from file in Sources.All
        where file.Path.StartsWith("src/", StringComparison.Ordinal) && file.Path.EndsWith(".csproj", StringComparison.Ordinal)
        select (Path.GetFileNameWithoutExtension(file.Path), XDocument.Parse(file.Text));
}
