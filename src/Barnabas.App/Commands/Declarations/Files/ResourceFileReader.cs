using System.Globalization;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Commands.Security;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Quotas;
using Barnabas.Cluster.Topics;
using Barnabas.Operations.Text;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;
using Barnabas.Protocol.Schemas;

namespace Barnabas.App.Commands.Declarations.Files;

/// <summary>Reads a resource file, and checks everything that needs no cluster. Stateless.</summary>
internal static class ResourceFileReader
{
    /// <summary>Reads a file, or standard input for <c>-</c>.</summary>
    /// <exception cref="ArgumentException">The file is invalid.</exception>
    public static async Task<ResourceFile> ReadAsync(string path, CancellationToken cancellationToken)
    {
        var text = await TextInput.ReadAsync(path, YamlReader.MaxLength, cancellationToken).ConfigureAwait(false);
        var directory = Path.GetDirectoryName(Path.GetFullPath(path))!;
        var problems = new Problems(path);
        List<DeclaredTopic> topics = [];
        List<DeclaredUser> users = [];
        List<DeclaredAcl> acls = [];
        List<DeclaredQuota> quotas = [];
        List<string>? prefixes = null;
        problems.Collect(() =>
        {
            var root = YamlReader.Read(text);
            root.AllowKeys([.. Sections.All, ResourceFile.OwnedPrefixesKey]);
            prefixes = root.Find(ResourceFile.OwnedPrefixesKey)?.GetOneOrMore().Select(ReadTopicName).ToList();
            ReadEach(root.Find(Sections.Topics), entry => topics.Add(ReadTopic(entry, [])));
            ReadEach(root.Find(Sections.Schedules), entry => topics.Add(ReadSchedule(entry)));
            ReadEach(root.Find(Sections.Users), entry => users.Add(ReadUser(entry with { MayHoldSecret = true }, directory)));
            ReadEach(root.Find(Sections.Acls), entry => acls.AddRange(ReadAcls(entry)));
            ReadEach(root.Find(Sections.Quotas), entry => quotas.Add(ReadQuota(entry)));
        });

        // Kafka rejects two topics whose names differ only in dots and underscores.
        RejectDuplicates(topics.Select(topic => (topic.Name.Replace('.', '_'), topic.Line, $"topic {topic.Name}")));
        RejectDuplicates(users.Select(user => (user.Name, user.Line, $"user {user.Name}")));
        RejectDuplicates(quotas.Select(quota => (quota.Entity, quota.Line, $"the quota of {quota.Entity}")));
        problems.ThrowIfAny();
        return new(topics, users, acls, quotas) { OwnedPrefixes = prefixes };

        void ReadEach(YamlNode? section, Action<YamlNode> read)
        {
            foreach (var entry in section?.GetItems() ?? [])
            {
                problems.Collect(() => read(entry));
            }
        }

        void RejectDuplicates<TKey>(IEnumerable<(TKey Key, int Line, string Name)> entries)
        {
            foreach (var same in entries.GroupBy(entry => entry.Key).Select(group => group.ToList()).Where(group => group.Count > 1))
            {
                problems.Add(same[1].Line, $"{same[1].Name} collides with {same[0].Name} on line {same[0].Line}; keep one entry");
            }
        }
    }

    private static DeclaredTopic ReadTopic(YamlNode entry, IEnumerable<string> otherKeys)
    {
        entry.AllowKeys(["name", "partitions", "replicationFactor", "config", .. otherKeys]);
        var topic = new DeclaredTopic(
            entry.Line,
            ReadTopicName(entry.Get("name")),
            (int?)entry.Find("partitions")?.GetInteger(1, int.MaxValue),
            (int?)entry.Find("replicationFactor")?.GetInteger(1, short.MaxValue)
        );
        if (StateTopics.Find(topic.Name) is not null)
        {
            throw entry.Fail($"{topic.Name} is an internal topic, which its owner creates and configures; remove the entry");
        }

        foreach (var (written, value) in entry.Find("config")?.GetFields().ToList() ?? [])
        {
            var key = ValidationKeys.GetPublicName(written);
            if (TopicRules.ScheduleFields.FirstOrDefault(field => field.Value == key).Key is { } field)
            {
                throw value.Fail($"{key} cannot be set in config; set '{field}' in an entry of {Sections.Schedules}");
            }

            if (TopicRules.IsManagedKey(key))
            {
                throw value.Fail($"{key} holds the state of a mirror, a reassignment or tiered storage; remove it");
            }

            topic.Config[key] = string.Join(',', (value.Items ?? [value]).Select(item => item.GetValue()));
            if (!topic.ConfigLines.TryAdd(key, value.Line))
            {
                throw value.Fail($"{written} is another name for the key on line {topic.ConfigLines[key]}; keep one of them");
            }
        }

        return topic;
    }

    private static string ReadTopicName(YamlNode name) =>
        TopicNames.Validate(name.GetText()) is { } problem ? throw name.Fail(problem) : name.GetText();

    private static DeclaredTopic ReadSchedule(YamlNode entry)
    {
        var topic = ReadTopic(entry, TopicRules.ScheduleFields.Keys);
        foreach (var (field, key) in TopicRules.ScheduleFields)
        {
            if ((field == "target" ? entry.Get(field) : entry.Find(field)) is { } value)
            {
                topic.Config[key] = TopicRules.DestinationKeys.Contains(key) ? ReadTopicName(value) : value.GetValue();
                topic.ConfigLines[key] = value.Line;
            }
        }

        return topic;
    }

    private static DeclaredUser ReadUser(YamlNode entry, string directory)
    {
        entry.AllowKeys("name", "password", "initialPassword", "mechanisms", "iterations");
        var (password, initial) = (entry.Find("password"), entry.Find("initialPassword"));
        if (password is not null && initial is not null)
        {
            throw initial.Fail("initialPassword cannot be combined with password; keep one of them");
        }

        if (entry.Get("name").GetName().Contains("password:", StringComparison.OrdinalIgnoreCase))
        {
            throw entry.Fail("the name seems to include the key of the password; add the missing comma or line break");
        }

        string[] names = [.. ScramHash.All.Select(hash => hash.Name)];
        return new(
            entry.Line,
            entry.Get("name").GetName(),
            entry.Find("mechanisms")?.GetOneOrMore().Select(name => ScramHash.Find(name.GetChoice(names))!).ToList(),
            (int?)entry.Find("iterations")?.GetInteger(ScramHash.MinIterations, ScramHash.MaxIterations)
        )
        {
            Password = password is null ? null : CreatePasswordReader(password, directory)(),
            ReadInitialPassword = initial is null ? null : CreatePasswordReader(initial, directory),
        };
    }

    private static Func<string> CreatePasswordReader(YamlNode password, string directory)
    {
        // The message quotes nothing, because the node may be the password itself.
        if (password.Fields?.ToList() is not [(("file" or "env") and var kind, var source)])
        {
            throw password.Fail($"{password.Label} must be {{file: PATH}} or {{env: NAME}}, so that this file holds no secret");
        }

        return kind == "file" ? () => ReadPasswordFile(source, directory) : () => ReadPasswordVariable(source);
    }

    // A template may have put the password in place of the path, so only the path of an existing file is quoted.
    private static string ReadPasswordFile(YamlNode source, string directory)
    {
        var path = Path.Combine(directory, source.GetName());
        if (!File.Exists(path))
        {
            throw source.Fail($"there is no such password file; a relative path begins at {directory}");
        }

        return source.Parse(_ => PasswordInput.ReadFirstLine(path)) is { Length: > 0 } line
            ? line
            : throw source.Fail($"the first line of {path} is empty; it must hold the password");
    }

    // A shell expands {env: $NAME} to the password, so only a name of the form UPPER_CASE is quoted.
    private static string ReadPasswordVariable(YamlNode source)
    {
        var name = source.GetName();
        var isUsual =
            name.Contains('_', StringComparison.Ordinal) && name.All(each => each is (>= 'A' and <= 'Z') or (>= '0' and <= '9') or '_');
        return Environment.GetEnvironmentVariable(name)?.TrimEnd('\r', '\n') is { Length: > 0 } value
            ? value
            : throw source.Fail(
                $"the environment variable {(isUsual ? name : "on this line")} is empty or not set; it must hold the password"
            );
    }

    private static IEnumerable<DeclaredAcl> ReadAcls(YamlNode entry)
    {
        entry.AllowKeys("principal", "operations", "resource", "patternType", "permission", "host");
        var resource = entry.Get("resource");
        var (kind, name, isPrefix) = resource.Parse(AclSyntax.ParseResource);
        if (entry.Find("patternType") is { } pattern)
        {
            isPrefix = pattern.GetChoice("literal", "prefixed") == "prefixed";
            name = kind == AclResource.Cluster ? name : resource.GetText().Split(':', 2)[1];
        }

        var acl = new Acl(kind, name, entry.Get("principal").GetName(), AclOperation.Unknown)
        {
            IsPrefix = isPrefix,
            IsDenial = entry.Find("permission")?.GetChoice("allow", "deny") == "deny",
            Host = entry.Find("host")?.GetName() ?? "*",
        };
        var operations = entry.Get("operations").GetOneOrMore();
        return operations.Select(operation => new DeclaredAcl(
            entry.Line,
            acl with
            {
                Operation = operation.Parse(AclSyntax.ParseOperation),
            }
        ));
    }

    private static DeclaredQuota ReadQuota(YamlNode entry)
    {
        entry.AllowKeys("user", "clientId", "ip", "config");
        var entity = new QuotaEntity(ReadEntity(entry.Find("user")), ReadEntity(entry.Find("clientId")), ReadEntity(entry.Find("ip")));
        if (entity == default)
        {
            throw entry.Fail("a quota needs user, clientId, both, or ip");
        }

        var config = entry.Get("config");
        config.AllowKeys([.. QuotaKeys.All]);
        return new(entry.Line, entity, config.GetFields().ToDictionary(field => field.Key, field => ReadLimit(field.Value)));
    }

    private static string? ReadEntity(YamlNode? name)
    {
        if (name?.Fields is null)
        {
            return name?.GetName();
        }

        name.AllowKeys("default");
        name.Get("default").GetChoice("true");
        return "";
    }

    private static double ReadLimit(YamlNode value) =>
        double.TryParse(value.GetText(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number)
            ? number
            : throw value.Fail($"{value.Label} is '{value.Scalar}'; expected a number");
}
