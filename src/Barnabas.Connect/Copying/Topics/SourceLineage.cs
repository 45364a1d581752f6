using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Topics;

/// <summary>
/// Knows which topics of the source are renamed copies, from the state topics of the mirrors that write to the source. Without it, mirrors
/// with prefixes would copy each other's topics under ever longer names. Immutable.
/// </summary>
internal sealed class SourceLineage(ILookup<string, StoredTopic> copies)
{
    /// <summary>Reads the state topics among a listing. A mirror stores a topic's entry before it creates that topic.</summary>
    public static async Task<SourceLineage> ReadAsync(
        MirrorPipeline pipeline,
        Admin source,
        IEnumerable<TopicInfo> listing,
        CancellationToken cancellationToken
    )
    {
        List<StoredTopic> copies = [];
        foreach (var name in StateTopic.GetNames(ConnectorKind.Mirror, listing))
        {
            var clients = new KafkaClients(ConnectorKind.Mirror, name, pipeline.Settings.Source, pipeline.Log);
            if (await StateTopic.ReadStableAsync(source, clients, cancellationToken).At(ClusterCalls.Source) is { } entries)
            {
                copies.AddRange(new CopyState(entries).ReadTopics().Values);
            }
        }

        return new SourceLineage(copies.ToLookup(copy => copy.Target));
    }

    /// <summary>Returns the IDs of the clusters that a topic comes from. The list is empty for an original.</summary>
    public List<string> Find(TopicInfo topic) =>
        [
            .. copies[topic.Name]
                .Where(copy => copy.TargetId is null || copy.TargetId == $"{topic.Id}")
                .SelectMany(copy => copy.Lineage)
                .Distinct(),
        ];
}
