using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands.Declarations;

/// <summary><c>barnabas export</c>: prints the resource file of a cluster, in a stable order. Stateless.</summary>
internal static class ExportCommand
{
    public static Command CreateCommand()
    {
        var only = new SectionOption("--only", "Export only resources of these kinds", Sections.All);
        return AdminCommand.Create(
            "export",
            "Print the resources of a cluster as a file for 'barnabas apply'",
            [only],
            async (admin, parsed, token) =>
            {
                // Nothing is printed before everything is read, so that a failure leaves no partial file to prune by.
                var document = await ReadAsync(admin, only.Read(parsed) ?? Sections.All, token).ConfigureAwait(false);
                await parsed.InvocationConfiguration.Output.WriteAsync(YamlWriter.Write(document)).ConfigureAwait(false);
            }
        );
    }

    private static async Task<YamlMapping> ReadAsync(Admin admin, string[] sections, CancellationToken token)
    {
        var hasTopics = sections.Contains(Sections.Topics) || sections.Contains(Sections.Schedules);
        var topics = hasTopics
            ? await ClusterReader.ReadAllTopicsAsync(admin, needsConnectorState: false, token).ConfigureAwait(false)
            : [];
        if (topics.Values.Where(topic => topic.IsMirrored).Select(topic => topic.Name).ToList() is [_, ..] mirrored)
        {
            ErrorOutput.Report($"mirror topics are omitted, because their mirror creates them: {Wording.List(mirrored)}");
        }

        YamlMapping document = [];
        foreach (var section in Sections.All.Intersect(sections))
        {
            document[section] = section switch
            {
                Sections.Users => await ReadUsersAsync(admin, token).ConfigureAwait(false),
                Sections.Acls => (await ClusterReader.ListAclsAsync(admin, token).ConfigureAwait(false) ?? [])
                    .GroupBy(acl => acl with { Operation = AclOperation.All }, acl => $"{acl.Operation}")
                    .OrderBy(group => $"{group.Key}", StringComparer.Ordinal)
                    .Select(group => ToEntry(group.Key, [.. group])),
                Sections.Quotas => (await admin.Quotas.ListAsync(token).ConfigureAwait(false))
                    .Where(quota => quota.Values.Count > 0)
                    .OrderBy(quota => $"{quota.Entity}", StringComparer.Ordinal)
                    .Select(ToEntry),
                _ => topics
                    .Values.Where(topic => !topic.IsMirrored && section == (topic.Target is null ? Sections.Topics : Sections.Schedules))
                    .Select(topic => ToEntry(topic, topics.GetValueOrDefault(topic.Target ?? ""))),
            };
        }

        return document;
    }

    private static YamlMapping ToEntry(ExistingTopic topic, ExistingTopic? target)
    {
        var config = topic.OwnConfig.ToDictionary();
        var entry = new YamlMapping { ["name"] = topic.Name };
        foreach (var (field, key) in TopicRules.ScheduleFields)
        {
            entry[field] = config.Remove(key, out var value) ? value : null;
        }

        entry["partitions"] = topic.Partitions == target?.Partitions ? null : topic.Partitions;
        entry["replicationFactor"] = topic.ReplicationFactor == target?.ReplicationFactor ? null : topic.ReplicationFactor;
        entry["config"] = YamlMapping.From(config);
        return entry;
    }

    private static YamlMapping ToEntry(Acl acl, string[] operations)
    {
        // The short form cannot express every pattern, such as a literal name that ends with an asterisk.
        var isShort = AclSyntax.ParseResource(AclSyntax.FormatResource(acl)) == (acl.Resource, acl.Name, acl.IsPrefix);
        var pattern = acl.IsPrefix ? "prefixed" : "literal";
        return new()
        {
            ["principal"] = acl.Principal,
            ["permission"] = acl.IsDenial ? "deny" : null,
            ["operations"] = operations,
            ["resource"] = AclSyntax.FormatResource(isShort ? acl : acl with { IsPrefix = false }),
            ["patternType"] = isShort ? null : pattern,
            ["host"] = acl.Host == "*" ? null : acl.Host,
        };
    }

    private static YamlMapping ToEntry(ClientQuota quota)
    {
        return new()
        {
            ["user"] = ToName(quota.Entity.User),
            ["clientId"] = ToName(quota.Entity.ClientId),
            ["ip"] = ToName(quota.Entity.Ip),
            ["config"] = YamlMapping.From(quota.Values),
        };

        static object? ToName(string? name) => name is "" ? new YamlMapping { ["default"] = true } : name;
    }

    private static async Task<List<YamlMapping>> ReadUsersAsync(Admin admin, CancellationToken token)
    {
        List<YamlMapping> entries = [];
        HashSet<string> variables = [];
        foreach (var (name, hashes) in (await admin.Users.DescribeAsync(token).ConfigureAwait(false)).Where(user => user.Hashes.Count > 0))
        {
            // Similar names must not share a password.
            var stem =
                $"PASSWORD_{string.Concat(name.Select(letter => char.IsAsciiLetterOrDigit(letter) ? char.ToUpperInvariant(letter) : '_'))}";
            var variable = stem;
            for (var number = 2; !variables.Add(variable); number++)
            {
                variable = $"{stem}_{number}";
            }

            var iterations = hashes.Max(hash => hash.Iterations);
            entries.Add(
                new()
                {
                    ["name"] = name,
                    ["mechanisms"] = hashes.Select(hash => hash.Hash.Name).Order(StringComparer.Ordinal),
                    ["iterations"] = iterations == ScramHash.MinIterations ? null : iterations,
                    ["initialPassword"] = new YamlMapping { ["env"] = variable },
                }
            );
        }

        return entries;
    }
}
