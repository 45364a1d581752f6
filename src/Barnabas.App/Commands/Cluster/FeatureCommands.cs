using System.CommandLine;
using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Base.Text;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster features</c>: shows and changes the finalized feature levels. Stateless.</summary>
internal static class FeatureCommands
{
    public static Command CreateCommand()
    {
        var format = AdminCommand.CreateFormatOption();
        var command = AdminCommand.Create("features", "Show or change the feature levels", [format], async (admin, parsed, token) =>
        {
            var table = new Table("feature", "level", "min level", "max level", "release");
            foreach (var feature in await admin.Cluster.ListFeaturesAsync(token).ConfigureAwait(false))
            {
                table.Add(feature.Name, feature.Level, feature.MinLevel, feature.MaxLevel, GetRelease(feature.Name, feature.Level));
            }

            table.Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
        });
        command.Add(Set());
        return command;
    }

    private static string? GetRelease(string feature, int level) =>
        feature == MetadataLevels.FeatureName ? MetadataLevels.GetName(level) : null;

    private static Command Set()
    {
        var levels = new Argument<string[]>("level")
        {
            Description = "FEATURE=LEVEL, such as kraft.version=1. metadata.version also takes a release, such as 4.3 or 4.3-IV0",
            Arity = ArgumentArity.OneOrMore,
        };
        var isUnsafe = new Option<bool>("--unsafe") { Description = "Permit a downgrade that deletes metadata" };
        var format = AdminCommand.CreateFormatOption();
        var execute = AdminCommand.CreateExecuteOption();
        return AdminCommand.Create(
            "set",
            "Raise or lower feature levels",
            [levels, isUnsafe, format, execute],
            async (admin, parsed, token) =>
            {
                var features = await admin.Cluster.ListFeaturesAsync(token).ConfigureAwait(false);
                var changes = parsed.GetValue(levels)!.Select(text => Parse(text, features)).Distinct().ToList();
                if (changes.CountBy(change => change.Feature.Name).FirstOrDefault(count => count.Value > 1).Key is { } repeated)
                {
                    throw new ArgumentException($"{repeated} is given with different levels; choose one");
                }

                changes.RemoveAll(change => change.Level == change.Feature.Level);
                var downgrade = parsed.GetValue(isUnsafe) ? FeatureChange.UnsafeDowngrade : FeatureChange.SafeDowngrade;
                var updates = changes.ConvertAll(change =>
                    (change.Feature.Name, change.Level, change.Level > change.Feature.Level ? FeatureChange.Upgrade : downgrade)
                );
                var table = new Table("feature", "level", "new level", "release");
                changes.ForEach(each =>
                    table.Add(each.Feature.Name, each.Feature.Level, each.Level, GetRelease(each.Feature.Name, each.Level))
                );
                if (changes.Count == 0)
                {
                    PlanOutput.PrintEmpty(parsed, table, format, "the features already have these levels");
                    return;
                }

                await admin.Cluster.SetFeaturesAsync(updates, validateOnly: true, token).ConfigureAwait(false);
                await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
                table.Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
                foreach (
                    var (name, _, _) in updates.Where(each => each.Name is MetadataLevels.FeatureName or SupportedFeatures.KRaftVersion)
                )
                {
                    Console.Error.WriteLine(
                        $"Warning: {name} cannot be lowered again, so versions without the new level can no longer join."
                    );
                }

                if (PlanOutput.Confirm(parsed, execute))
                {
                    await admin.Cluster.SetFeaturesAsync(updates, validateOnly: false, token).ConfigureAwait(false);
                    Console.Error.WriteLine("the feature levels were changed");
                }
            }
        );
    }

    private static (FeatureInfo Feature, int Level) Parse(string text, IReadOnlyList<FeatureInfo> features)
    {
        var (name, value) = text.Split('=') is [var left, var right]
            ? (left, right)
            : throw new ArgumentException($"{text}: expected FEATURE=LEVEL");
        var names = features.Select(each => each.Name).ToList();
        var feature = features.FirstOrDefault(each => each.Name == name)
            ?? throw new ArgumentException(
                $"there is no feature '{name}'; "
                    + (
                        NearestName.Find(name, names) is { } nearest
                            ? $"did you mean {nearest}?"
                            : $"the features are {string.Join(", ", names)}"
                    )
            );
        var level =
            short.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : name == MetadataLevels.FeatureName ? MetadataLevels.Find(value)
            : null;
        return (feature, level ?? throw new ArgumentException($"{text}: expected a level from {feature.MinLevel} to {feature.MaxLevel}"));
    }
}
