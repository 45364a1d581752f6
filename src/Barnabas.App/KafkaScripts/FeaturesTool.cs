using System.Globalization;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-features</c>: describes and changes feature levels, and shows those of each Kafka release. Stateless.</summary>
internal static class FeaturesTool
{
    private const string Actions = "describe upgrade downgrade disable version-mapping feature-dependencies";
    private const string Metadata = MetadataLevels.FeatureName;

    /// <summary>The level of <c>metadata.version</c> that eligible leader replicas need.</summary>
    private const int ElrDependency = 23;

    /// <summary>The features in Kafka's order, each with the <c>metadata.version</c> from which its levels 1, 2 are the default.</summary>
    private static readonly (string Name, int[] Since)[] Defaults =
    [
        (SupportedFeatures.KRaftVersion, [21]),
        (SupportedFeatures.TransactionVersion, [24, 24]),
        (SupportedFeatures.GroupVersion, [22]),
        (SupportedFeatures.EligibleLeaderReplicas, [26]),
        (SupportedFeatures.ShareVersion, [28, 31]),
        (SupportedFeatures.StreamsVersion, [29]),
    ];

    public static KafkaTool Create() =>
        new(
            "kafka-features",
            "bootstrap-server= bootstrap-controller= command-config= node-id= metadata= release-version= feature= dry-run unsafe",
            new Dictionary<string, string>(),
            RunAsync
        )
        {
            Subcommands = Actions,
            ShortNames = new Dictionary<string, string> { ["-h"] = "--help" },
        };

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var action = arguments.GetAction(Actions.Split(' '));
        arguments.AllowOnly(
            action,
            "bootstrap-controller "
                + action switch
                {
                    "describe" => "node-id",
                    "upgrade" => "metadata release-version feature dry-run",
                    "downgrade" => "metadata release-version feature dry-run unsafe",
                    "disable" => "feature dry-run unsafe",
                    "version-mapping" => "release-version",
                    _ => "feature",
                }
        );
        if (action == "version-mapping")
        {
            var release = arguments.GetValue("release-version") ?? MetadataLevels.Names[^1];
            GetLevels(release)
                .ForEach(each => output.WriteLine($"{each.Name}={each.Level}{(each.Name == Metadata ? $" ({release})" : "")}"));
            return 0;
        }

        if (action == "feature-dependencies")
        {
            arguments.Require("feature");
            arguments.GetValues("feature").Select(ParseLevel).ToList().ForEach(each => PrintDependencies(each, output));
            return 0;
        }

        var admin = await arguments.CreateAdminAsync(token).ConfigureAwait(false);
        await using var _ = admin.ConfigureAwait(false);
        return await (
            action == "describe" ? DescribeAsync(admin, arguments, output, token) : UpdateAsync(admin, arguments, action, output, token)
        ).ConfigureAwait(false);
    }

    private static string Format((string Name, int Level) feature) =>
        $"{feature.Name}={feature.Level}{(feature.Name == Metadata ? $" ({MetadataLevels.GetName(feature.Level)})" : "")}";

    private static int ParseRelease(string release) =>
        MetadataLevels.Find(release)
        ?? throw new ArgumentException($"'{release}' is not a known {Metadata}; choose from {string.Join(", ", MetadataLevels.Names)}");

    private static List<(string Name, int Level)> GetLevels(string release)
    {
        var level = ParseRelease(release);
        return [(Metadata, level), .. Defaults.Select(feature => (feature.Name, feature.Since.Count(since => since <= level)))];
    }

    private static (string Name, int Level) ParseLevel(string text) =>
        text.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, var value]
        && short.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var level)
            ? (name, level)
            : throw new ArgumentException($"--feature {text}: expected FEATURE=LEVEL with a numeric level");

    private static void PrintDependencies((string Name, int Level) feature, TextWriter output) =>
        output.WriteLine(
            !SupportedFeatures.IsSupported(feature.Name, (short)feature.Level)
                ? throw new ArgumentException($"Unknown feature: {feature.Name}={feature.Level}")
            : feature is (SupportedFeatures.EligibleLeaderReplicas, > 0)
                ? $"{Format(feature)} requires:\n    {Format((Metadata, ElrDependency))}"
            : $"{Format(feature)} has no dependencies."
        );

    private static async Task<int> DescribeAsync(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        BrokerInfo? node = null;
        if (arguments.GetNumber("node-id") is { } id)
        {
            var cluster = await (
                arguments.Has("bootstrap-controller")
                    ? admin.Cluster.DescribeControllersAsync(token)
                    : admin.Cluster.DescribeBrokersAsync(token)
            ).ConfigureAwait(false);
            node = cluster.Brokers.FirstOrDefault(each => each.Id == id)
                ?? throw new ArgumentException($"--node-id {id}: there is no such node");
        }

        using var nodeAdmin = node is null ? null : arguments.CreateAdmin(node);
        var (features, epoch) = await (nodeAdmin ?? admin).Cluster.DescribeFeaturesAsync(null, token).ConfigureAwait(false);
        foreach (var feature in features)
        {
            string Name(int level) => feature.Name == Metadata ? MetadataLevels.GetName(level) : $"{level}";
            output.WriteLine(
                $"Feature: {feature.Name, -40}  SupportedMinVersion: {Name(feature.MinLevel), -15}  SupportedMaxVersion: "
                    + $"{Name(feature.MaxLevel), -15}  FinalizedVersionLevel: {Name(feature.Level), -15}  Epoch: "
                    + $"{(epoch < 0 ? "-" : epoch)}"
            );
        }

        return 0;
    }

    private static List<(string Name, int Level)> ReadUpdates(ToolOptions arguments, string action, TextWriter output)
    {
        if (arguments.GetValue("release-version") is { } release)
        {
            return arguments.Has("metadata") || arguments.Has("feature")
                ? throw new ArgumentException("--release-version cannot be combined with --feature or --metadata")
                : GetLevels(release).FindAll(each => each.Level > 0 || action != "upgrade");
        }

        var updates = arguments
            .GetValues("feature")
            .Select(text => action == "disable" ? (Name: text, Level: 0) : ParseLevel(text))
            .ToList();
        if (arguments.GetValue("metadata") is { } metadata)
        {
            output.WriteLine(" `metadata` flag is deprecated and may be removed in a future release.");
            updates.Add((Metadata, ParseRelease(metadata)));
        }

        return updates.Count == 0 ? throw new ArgumentException($"nothing to {action}; name a feature with --feature")
            : updates.CountBy(each => each.Name).FirstOrDefault(count => count.Value > 1).Key is { } repeated
                ? throw new ArgumentException($"{repeated} is repeated; name each feature once")
            : updates;
    }

    private static async Task<int> UpdateAsync(
        Admin admin,
        ToolOptions arguments,
        string action,
        TextWriter output,
        CancellationToken token
    )
    {
        var updates = ReadUpdates(arguments, action, output).OrderBy(each => each.Name, StringComparer.Ordinal).ToList();
        var change =
            action == "upgrade" ? FeatureChange.Upgrade
            : arguments.Has("unsafe") ? FeatureChange.UnsafeDowngrade
            : FeatureChange.SafeDowngrade;
        var isDryRun = arguments.Has("dry-run");
        IReadOnlyList<AdminFailure> failures = [];
        try
        {
            await admin
                .Cluster.SetFeaturesAsync(updates.ConvertAll(each => (each.Name, each.Level, change)), isDryRun, token)
                .ConfigureAwait(false);
        }
        catch (AdminException exception) when (exception.Error != ErrorCode.ClusterAuthorizationFailed)
        {
            failures = exception.Failures;
        }

        // An error of the whole request names all features.
        var results = updates.ConvertAll(each =>
            (each.Name, each.Level, Failure: failures.FirstOrDefault(one => one.Item.Split(", ").Contains(each.Name)))
        );
        foreach (var (name, level, failure) in results)
        {
            var target = action == "disable" ? "" : $" to {level}";
            output.WriteLine(
                failure is null
                    ? $"{name} {(isDryRun ? "can be" : "was")} {action}d{target}."
                    : $"{(isDryRun ? "Can" : "Could")} not {action} {name}{target}. {JavaStyleError.From(failure).Message}"
            );
        }

        return failures.Count == 0
            ? 0
            : ErrorOutput.Report($"{results.Count(each => each.Failure is not null)} out of {results.Count} operation(s) failed.");
    }
}
