using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Operations.Text;
using Barnabas.Protocol;

namespace Barnabas.Operations.Mirroring;

/// <summary>What a mirror's principal finds at the source. Immutable.</summary>
/// <param name="ClusterId">The ID of the source cluster.</param>
/// <param name="Topics">The topics that the principal may describe, without the internal ones, sorted by name.</param>
/// <param name="Operations">What the principal may do with each topic, as a bit for each <see cref="AclOperation"/>.</param>
/// <param name="HasTopicIds">Whether the source accepts fetch requests with topic IDs.</param>
internal sealed record MirrorSource(
    string ClusterId,
    IReadOnlyList<TopicInfo> Topics,
    IReadOnlyDictionary<string, int> Operations,
    bool HasTopicIds
)
{
    private const short FirstFetchVersionWithTopicIds = 13;

    /// <summary>Reads the source.</summary>
    public static async Task<MirrorSource> ReadAsync(Admin source, CancellationToken cancellationToken)
    {
        var apis = await source.Cluster.ListApisAsync(null, cancellationToken).ConfigureAwait(false);
        if (!apis.Any(api => api.Key == (short)ApiKey.Metadata))
        {
            throw new BarnabasException(ErrorCode.UnsupportedEndpointType, "this is a controller's port, not a broker's");
        }

        var request = new MetadataRequest
        {
            Topics = null,
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = true,
        };
        var metadata = await source
            .Calls.SendAsync<MetadataResponse>(
                RequestTarget.Any,
                request,
                response => response.ErrorCode,
                source.Calls.Begin(cancellationToken)
            )
            .ConfigureAwait(false);
        var topics = metadata.Topics!.FindAll(topic =>
            topic is { ErrorCode: ErrorCode.None, IsInternal: false, Name: not StateTopics.RemoteLogMetadata }
        );
        return new MirrorSource(
            metadata.ClusterId ?? "",
            [.. topics.Select(TopicAdmin.ToInfo).OrderBy(topic => topic.Name, StringComparer.Ordinal)],
            topics.ToDictionary(topic => topic.Name!, topic => topic.TopicAuthorizedOperations),
            apis.Any(api => api is { Key: (short)ApiKey.Fetch, MaxVersion: >= FirstFetchVersionWithTopicIds })
        );
    }

    /// <summary>Returns why some topics of this source cannot be mirrored into a cluster.</summary>
    public IEnumerable<string> FindProblems(string targetClusterId, IReadOnlyCollection<string> topics)
    {
        if (ClusterId == targetClusterId)
        {
            yield return $"the source and the target have the same cluster ID, {ClusterId}; --from and --brokers must name two clusters";
            yield break;
        }

        if (!HasTopicIds)
        {
            yield return "the source is older than Kafka 3.1; upgrade it, or copy the topics with 'barnabas mirror run'";
        }

        foreach (var operation in new[] { AclOperation.Read, AclOperation.DescribeConfigs })
        {
            if (topics.Where(topic => (Operations[topic] & (1 << (int)operation)) == 0).ToList() is [_, ..] denied)
            {
                yield return $"the principal of the source lacks {operation} on the topic{(denied.Count > 1 ? "s" : "")} "
                    + Wording.List(denied);
            }
        }
    }
}
