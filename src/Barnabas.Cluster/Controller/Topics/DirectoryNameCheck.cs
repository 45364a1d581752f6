using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Log;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>Finds the new topics of one request whose directories this node's disk could not store. Owned by the metadata loop.</summary>
internal sealed class DirectoryNameCheck(ControllerSettings settings, MetadataImage image)
{
    private readonly HashSet<string>? _taken = settings.IgnoresNameCase
        ? new(image.Topics.All.Select(topic => topic.Name).Append(TopicNames.ClusterMetadata), StringComparer.OrdinalIgnoreCase)
        : null;

    /// <summary>Returns why a new topic cannot have the name, or null.</summary>
    public string? Validate(string name)
    {
        if (settings.IsReservedName(new TopicPartition(name, 0).ToString()))
        {
            return $"The name '{name}' starts with a device name, which Windows does not allow for a directory. Choose another name.";
        }

        return FindIgnoringCase(name) is { } twin && twin != name
            ? $"The names '{name}' and '{twin}' differ only in letter case, which the broker's disk ignores. Choose another name."
            : null;
    }

    /// <summary>Adds a topic that the request creates.</summary>
    public void Add(string name) => _taken?.Add(name);

    // An internal topic is created on first use, so its name must stay available.
    private string? FindIgnoringCase(string name) =>
        _taken is null ? null
        : _taken.TryGetValue(name, out var taken) ? taken
        : InternalTopics.Find(name.ToLowerInvariant())?.Name;
}
