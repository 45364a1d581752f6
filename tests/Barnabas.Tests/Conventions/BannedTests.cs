using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>
/// Checks which APIs may be used where. The checks use the syntax tree, so strings and comments may mention banned names.
/// </summary>
[Trait("Category", "Slow")]
public sealed class BannedTests
{
    private const string Broker = "src/Barnabas.Broker";

    /// <summary>The projects that run unchanged in the simulator. They reach time, files, sockets and threads only through seams.</summary>
    private static readonly string[] Deterministic =
    [
        "src/Barnabas.Base",
        "src/Barnabas.Protocol",
        "src/Barnabas.Log",
        "src/Barnabas.Cluster",
    ];

    /// <summary>The parts of the broker that the simulator replaces or does not run. All other broker code is deterministic.</summary>
    private static readonly string[] NotSimulated =
    [
        "Config/Loading/",
        "Config/Security/",
        "Embedded",
        "Faults/",
        "Http/",
        "LocalCluster/",
        "Logging/",
        "Metrics/",
        "Platform/",
        "Node/BrokerNode.cs",
    ];

    /// <summary>Banned names that a folder of the broker may use, each for a reason.</summary>
    private static readonly (string Folder, string Name)[] Exceptions =
    [
        // Explicit formatting generates cluster and directory IDs outside of a running node.
        ("LogManagement/", "Random.Shared"),
        // SCRAM nonces and salts must be unpredictable.
        ("Security/Sasl/", "RandomNumberGenerator.GetBytes"),
        // These caches are shared between threads. The simulator uses no quotas, SCRAM or OAuth.
        ("Quotas/", "ConcurrentDictionary"),
        ("Security/Sasl/", "ConcurrentDictionary"),
        // All I/O threads count the traffic of topics, and only metrics read it.
        ("Traffic/", "ConcurrentDictionary"),
        // Key stores are read from the host's file system. The simulator passes certificates as configuration values.
        ("Security/Tls/", "File"),
    ];

    private static readonly string[] SingleWriter = ["src/Barnabas.Log", "src/Barnabas.Cluster"];

    private static readonly HashSet<string> Types =
    [
        "Stopwatch",
        "Thread",
        "Timer",
        "PeriodicTimer",
        "ThreadPool",
        "ThreadLocal",
        "AsyncLocal",
        "Parallel",
        "TimeProvider",
        "Process",
        "File",
        "FileStream",
        "FileInfo",
        "Directory",
        "DirectoryInfo",
        "RandomAccess",
        "Socket",
        "TcpClient",
        "TcpListener",
        "NetworkStream",
        "HashCode",
        "ConcurrentDictionary",
    ];

    private static readonly HashSet<string> Members =
    [
        "DateTime.Now",
        "DateTime.UtcNow",
        "DateTime.Today",
        "DateTimeOffset.Now",
        "DateTimeOffset.UtcNow",
        "Environment.TickCount",
        "Environment.TickCount64",
        "Random.Shared",
        "Guid.NewGuid",
        "Guid.CreateVersion7",
        "Task.Run",
        "Task.Delay",
        "Task.Factory",
        "RandomNumberGenerator.GetBytes",
        "RandomNumberGenerator.Fill",
        "RandomNumberGenerator.GetInt32",
    ];

    [Fact]
    public void Deterministic_projects_reach_the_platform_only_through_seams()
    {
        var findings =
            from file in Sources.CSharp(Deterministic)
            where !file.Path.StartsWith("src/Barnabas.Base/Loops/", StringComparison.Ordinal)
            from node in file.Tree.DescendantNodes()
            let name = GetBannedName(node)
            where name is not null && !IsHashCodeInOverride(node, name)
            select $"{file.GetLocation(node)}: {name}";
        Sources.AssertNone("Use IClock, IDisk, ITransport and loops for time, randomness, files, sockets and threads:", findings);
    }

    [Fact]
    public void Simulated_broker_code_reaches_the_platform_only_through_seams()
    {
        var uses = (
            from file in GetSimulatedBrokerFiles()
            from node in file.Tree.DescendantNodes()
            let name = GetBannedName(node)
            where name is not null && !IsHashCodeInOverride(node, name)
            select (Location: file.GetLocation(node), Name: name)
        ).ToList();
        static bool Covers((string Folder, string Name) exception, (string Location, string Name) use) =>
            use.Name == exception.Name && use.Location.StartsWith($"{Broker}/{exception.Folder}", StringComparison.Ordinal);

        Sources.AssertNone(
            "Use IClock, IDisk, ITransport and loops for time, randomness, files, sockets and threads:",
            uses.Where(use => !Exceptions.Any(exception => Covers(exception, use))).Select(use => $"{use.Location}: {use.Name}")
        );
        Sources.AssertNone(
            "Remove the exceptions that are no longer needed:",
            Exceptions.Where(exception => !uses.Exists(use => Covers(exception, use))).Select(exception => $"{exception}")
        );
    }

    [Fact]
    public void Deterministic_code_does_not_call_GetHashCode()
    {
        var findings =
            from file in Sources.CSharp(Deterministic).Concat(GetSimulatedBrokerFiles())
            from call in file.Tree.DescendantNodes().OfType<InvocationExpressionSyntax>()
            where GetMethodName(call) == "GetHashCode" && !IsInsideGetHashCode(call)
            select file.GetLocation(call);
        Sources.AssertNone("GetHashCode differs between runs; use murmur2 or CRC-32C for placement:", findings);
    }

    [Fact]
    public void Log_and_Cluster_have_no_lock_and_await_only_in_procedures()
    {
        var findings =
            from file in Sources.CSharp(SingleWriter)
            from node in file.Tree.DescendantNodes()
            where
                node is LockStatementSyntax
                || (node is IdentifierNameSyntax { Identifier.Text: "Monitor" or "SemaphoreSlim" or "Lock" or "ReaderWriterLockSlim" })
                || (GetModifiers(node).Any(SyntaxKind.AsyncKeyword) && !IsProcedure(node, file.Path))
            select $"{file.GetLocation(node)}: {node.Kind()}";
        Sources.AssertNone(
            "State is owned by a loop, so Log and Cluster must not use lock or async, except for the procedures of Cluster:",
            findings
        );
    }

    /// <summary>The metadata log is exempt, because a node cannot continue without it, whatever the cause.</summary>
    [Fact]
    public void Only_the_disk_creates_the_exception_that_takes_a_directory_offline()
    {
        string[] folders =
        [
            "Coordinators",
            "ColdReading",
            "Handlers",
            "Replication",
            "Schedules",
            "Shares",
            "ShareState",
            "Tiering",
            "Writing",
        ];
        var findings =
            from file in Sources.CSharp([.. SingleWriter, .. folders.Select(folder => $"{Broker}/{folder}")])
            where !file.Path.Contains("/Raft/", StringComparison.Ordinal) && !file.Path.Contains("/Metadata/", StringComparison.Ordinal)
            from creation in file.Tree.DescendantNodes().OfType<ObjectCreationExpressionSyntax>()
            where creation.Type.ToString() == nameof(IOException)
            select file.GetLocation(creation);
        Sources.AssertNone("Throw CorruptLogException if the operating system has reported no error:", findings);
    }

    [Fact]
    public void Flush_methods_that_hide_fsync_failures_are_not_used()
    {
        var findings =
            from file in Sources.CSharp("src", "fixture")
            from call in file.Tree.DescendantNodes().OfType<InvocationExpressionSyntax>()
            let name = GetMethodName(call)
            let flushesTrue = call.ArgumentList.Arguments.Any(argument => argument.Expression.IsKind(SyntaxKind.TrueLiteralExpression))
            where name == "FlushToDisk" || (name == "Flush" && flushesTrue)
            select $"{file.GetLocation(call)}: {call}";
        Sources.AssertNone("These return normally when fsync fails; call fsync or fdatasync and check the result:", findings);
    }

    /// <summary>In CVE-2021-38153, the duration of a comparison revealed how much of a password was correct.</summary>
    [Fact]
    public void Secrets_are_compared_in_fixed_time()
    {
        string[] secrets = ["password", "secret", "storedkey", "proof", "hmac", "signature"];
        var findings =
            from file in Sources.CSharp(
                "src/Barnabas.Broker/Security",
                "src/Barnabas.Broker/OAuth",
                "src/Barnabas.Cluster/Security",
                "src/Barnabas.Cluster/Controller",
                "src/Barnabas.Protocol/Sasl"
            )
            from node in file.Tree.DescendantNodes()
            let compared = node is InvocationExpressionSyntax call
            && GetMethodName(call) is "SequenceEqual" or "Equals" or "SequenceCompareTo"
                ? node.ToString()
            : node
                is BinaryExpressionSyntax
                {
                    RawKind: (int)SyntaxKind.EqualsExpression or (int)SyntaxKind.NotEqualsExpression,
                    Right: not LiteralExpressionSyntax
                }
                ? node.ToString()
            : ""
            where
                Array.Exists(secrets, secret => compared.Contains(secret, StringComparison.OrdinalIgnoreCase))
                && !compared.Contains("Length", StringComparison.Ordinal)
            select $"{file.GetLocation(node)}: {compared}";
        Sources.AssertNone("Compare secrets with CryptographicOperations.FixedTimeEquals:", findings);
    }

    /// <summary>In CVE-2021-4104, CVE-2023-25194 and others, a class name in a setting loaded unintended code.</summary>
    [Fact]
    public void No_code_is_loaded_by_name()
    {
        var findings =
            from file in Sources.CSharp("src")
            from node in file.Tree.DescendantNodes().OfType<MemberAccessExpressionSyntax>()
            where
                $"{LastName(node.Expression)}.{node.Name.Identifier.Text}"
                    is "Type.GetType"
                        or "Activator.CreateInstance"
                        or "Assembly.Load"
                        or "Assembly.LoadFrom"
                        or "Assembly.LoadFile"
                        or "AssemblyLoadContext.Default"
            select $"{file.GetLocation(node)}: {node}";
        Sources.AssertNone("Settings and requests must not be able to load code:", findings);
    }

    [Fact]
    public void Native_calls_use_LibraryImport()
    {
        var findings =
            from file in Sources.CSharp("src", "fixture")
            from attribute in file.Tree.DescendantNodes().OfType<AttributeSyntax>()
            where attribute.Name.ToString() is "DllImport" or "DllImportAttribute"
            select file.GetLocation(attribute);
        Sources.AssertNone("Use LibraryImport instead of DllImport:", findings);
    }

    [Fact]
    public void Only_types_with_generated_code_are_partial()
    {
        var findings =
            from file in Sources.CSharp()
            from type in file.Tree.DescendantNodes().OfType<TypeDeclarationSyntax>()
            where type.Modifiers.Any(SyntaxKind.PartialKeyword) && !HasGeneratedPart(type)
            select $"{file.GetLocation(type)}: {type.Identifier.Text}";
        Sources.AssertNone("Keep each type in one file, unless a source generator writes a part of it:", findings);
    }

    // A lambda has no declared type, so it counts if a procedure contains it.
    private static bool IsProcedure(SyntaxNode node, string path) =>
        path.StartsWith("src/Barnabas.Cluster/", StringComparison.Ordinal)
        && (node is LocalFunctionStatementSyntax local ? local.ReturnType : node.FirstAncestorOrSelf<MethodDeclarationSyntax>()?.ReturnType)
            is SimpleNameSyntax { Identifier.Text: "Procedure" };

    private static IEnumerable<SourceFile> GetSimulatedBrokerFiles() =>
        Sources.CSharp(Broker).Where(file => !NotSimulated.Any(part => file.Path.StartsWith($"{Broker}/{part}", StringComparison.Ordinal)));

    private static string? GetBannedName(SyntaxNode node)
    {
        if (node is MemberAccessExpressionSyntax access && Members.Contains($"{LastName(access.Expression)}.{access.Name.Identifier.Text}"))
        {
            return access.ToString();
        }

        if (node is not SimpleNameSyntax name || !Types.Contains(name.Identifier.Text) || IsDeclaredHere(name))
        {
            return null;
        }

        // A name after a dot is a member, unless it is fully qualified from System.
        var isMember =
            name.Parent is MemberAccessExpressionSyntax parent
            && parent.Name == name
            && !parent.Expression.ToString().StartsWith("System.", StringComparison.Ordinal);
        isMember |= name.Parent is MemberBindingExpressionSyntax;
        var isLabel =
            name.Parent is NameColonSyntax or NameEqualsSyntax
            || name.Ancestors().Any(ancestor => ancestor is CrefSyntax or XmlNameAttributeSyntax);
        return isMember || isLabel ? null : name.Identifier.Text;
    }

    /// <summary>A property, parameter or type of the file may have the same name as a banned type.</summary>
    private static bool IsDeclaredHere(SimpleNameSyntax name) =>
        name
            .SyntaxTree.GetRoot()
            .DescendantNodes()
            .Any(node =>
                node switch
                {
                    PropertyDeclarationSyntax property => property.Identifier.Text == name.Identifier.Text,
                    ParameterSyntax parameter => parameter.Identifier.Text == name.Identifier.Text,
                    EnumMemberDeclarationSyntax member => member.Identifier.Text == name.Identifier.Text,
                    BaseTypeDeclarationSyntax type => type.Identifier.Text == name.Identifier.Text,
                    _ => false,
                }
            );

    private static bool IsHashCodeInOverride(SyntaxNode node, string name) => name == "HashCode" && IsInsideGetHashCode(node);

    private static bool IsInsideGetHashCode(SyntaxNode node) =>
        node.FirstAncestorOrSelf<MethodDeclarationSyntax>() is { Identifier.Text: "GetHashCode" };

    private static string? LastName(ExpressionSyntax expression) =>
        expression switch
        {
            SimpleNameSyntax name => name.Identifier.Text,
            MemberAccessExpressionSyntax access => access.Name.Identifier.Text,
            _ => null,
        };

    private static string? GetMethodName(InvocationExpressionSyntax call) => LastName(call.Expression);

    private static SyntaxTokenList GetModifiers(SyntaxNode node) =>
        node switch
        {
            MemberDeclarationSyntax member => member.Modifiers,
            LocalFunctionStatementSyntax local => local.Modifiers,
            AnonymousFunctionExpressionSyntax lambda => lambda.Modifiers,
            _ => default,
        };

    private static bool HasGeneratedPart(TypeDeclarationSyntax type) =>
        type.DescendantNodes()
            .OfType<AttributeSyntax>()
            .Any(attribute => attribute.Name.ToString() is "LibraryImport" or "GeneratedRegex" or "JsonSerializable" or "LoggerMessage")
        || type.DescendantNodes().OfType<TypeDeclarationSyntax>().Any(HasGeneratedPart)
        || (type.BaseList?.Types.Any(t => t.ToString() == "JsonSerializerContext") ?? false);
}
