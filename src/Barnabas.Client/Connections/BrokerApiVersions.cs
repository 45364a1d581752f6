using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>The API versions that a broker supports. Immutable.</summary>
internal sealed class BrokerApiVersions
{
    private readonly Dictionary<ApiKey, (short Lowest, short Highest)> _ranges = [];

    public BrokerApiVersions(ApiVersionsResponse response)
    {
        foreach (var api in response.ApiKeys ?? [])
        {
            _ranges[(ApiKey)api.ApiKey] = (api.MinVersion, api.MaxVersion);
        }

        foreach (var feature in response.FinalizedFeatures ?? [])
        {
            if (feature.Name == "transaction.version")
            {
                TransactionVersion = feature.MaxVersionLevel;
            }
        }
    }

    /// <summary>
    /// The finalized level of <c>transaction.version</c>. From level 2, brokers add partitions to a transaction implicitly.
    /// </summary>
    public short TransactionVersion { get; }

    /// <summary>Returns the highest version that both sides support, or -1.</summary>
    public short Negotiate(ApiKey api, short minVersion, short maxVersion) =>
        _ranges.TryGetValue(api, out var supported)
        && Math.Min(supported.Highest, maxVersion) is var version
        && version >= Math.Max(supported.Lowest, minVersion)
            ? version
            : (short)-1;

    /// <summary>Returns the error message for an API without a common version.</summary>
    public string DescribeMissing(ApiKey api, short minVersion, short maxVersion)
    {
        var missing = _ranges.TryGetValue(api, out var supported)
            ? $"the broker supports {api} versions {supported.Lowest} to {supported.Highest}, "
                + $"but this client needs a version from {minVersion} to "
                + $"{maxVersion}"
            : $"the broker does not support {api}";
        return $"{missing}; this operation needs {GetRequirement(api, minVersion)}";
    }

    private static string GetRequirement(ApiKey api, short minVersion) =>
        api switch
        {
            ApiKey.DescribeTransactions or ApiKey.ListTransactions => "Kafka 3.0 or later",
            ApiKey.Metadata when minVersion >= 12 => "Kafka 3.1 or later",
            ApiKey.DescribeQuorum or ApiKey.UnregisterBroker => "a KRaft cluster",
            ApiKey.AddRaftVoter or ApiKey.RemoveRaftVoter => "a KRaft cluster of Kafka 3.9 or later",
            ApiKey.DescribeTopicPartitions or ApiKey.ConsumerGroupDescribe => "Kafka 4.0 or later",
            ApiKey.ConsumerGroupHeartbeat => "Kafka 4.0 or later; with older brokers, set group.protocol=classic",
            ApiKey.ListConfigResources => "Kafka 4.1 or later",
            ApiKey.ShareGroupHeartbeat
            or ApiKey.ShareFetch
            or ApiKey.ShareAcknowledge
            or ApiKey.DescribeShareGroupOffsets
            or ApiKey.AlterShareGroupOffsets
            or ApiKey.DeleteShareGroupOffsets => "Kafka 4.2 or later",
            ApiKey.UnregisterController => "Kafka 4.4 or later",
            ApiKey.DescribeStatistics => "a version of Barnabas that has the console",
            _ => "Kafka 2.8 or later",
        };
}
