using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>A <c>__cluster_metadata</c> record with its type and version. The message must not be modified.</summary>
public sealed record MetadataRecord(short Type, short Version, IMessage Message)
{
    private const uint FrameVersion = 1;

    /// <summary>Writes the value of the record: frame version, type, version, body.</summary>
    public void Write(ByteWriter writer)
    {
        writer.WriteUVarInt(FrameVersion);
        writer.WriteUVarInt((uint)Type);
        writer.WriteUVarInt((uint)Version);
        Message.Write(writer, Version);
    }

    /// <summary>Reads a record value. Unknown records are rejected, because skipping one would silently produce a wrong image.</summary>
    /// <exception cref="MalformedException">The bytes are not a metadata record, or its type or version is newer than Kafka
    /// 4.4.</exception>
    public static MetadataRecord Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        var frame = reader.ReadUVarInt();
        if (frame != FrameVersion)
        {
            throw new MalformedException($"a metadata record has frame version {frame}; only version {FrameVersion} is supported");
        }

        var type = reader.ReadUVarInt();
        var version = reader.ReadUVarInt();
        if (type > short.MaxValue || version > short.MaxValue)
        {
            throw new MalformedException($"a metadata record has an invalid type or version: type {type}, version {version}");
        }

        return new MetadataRecord((short)type, (short)version, ReadBody((short)type, ref reader, (short)version));
    }

    private static IMessage ReadBody(short type, ref ByteReader reader, short version) =>
        type switch
        {
            RegisterBrokerRecord.RecordType => ReadMessage<RegisterBrokerRecord>(ref reader, version, RegisterBrokerRecord.HighestVersion),
            UnregisterBrokerRecord.RecordType => ReadMessage<UnregisterBrokerRecord>(
                ref reader,
                version,
                UnregisterBrokerRecord.HighestVersion
            ),
            TopicRecord.RecordType => ReadMessage<TopicRecord>(ref reader, version, TopicRecord.HighestVersion),
            PartitionRecord.RecordType => ReadMessage<PartitionRecord>(ref reader, version, PartitionRecord.HighestVersion),
            ConfigRecord.RecordType => ReadMessage<ConfigRecord>(ref reader, version, ConfigRecord.HighestVersion),
            PartitionChangeRecord.RecordType => ReadMessage<PartitionChangeRecord>(
                ref reader,
                version,
                PartitionChangeRecord.HighestVersion
            ),
            FenceBrokerRecord.RecordType => ReadMessage<FenceBrokerRecord>(ref reader, version, FenceBrokerRecord.HighestVersion),
            UnfenceBrokerRecord.RecordType => ReadMessage<UnfenceBrokerRecord>(ref reader, version, UnfenceBrokerRecord.HighestVersion),
            RemoveTopicRecord.RecordType => ReadMessage<RemoveTopicRecord>(ref reader, version, RemoveTopicRecord.HighestVersion),
            DelegationTokenRecord.RecordType => ReadMessage<DelegationTokenRecord>(
                ref reader,
                version,
                DelegationTokenRecord.HighestVersion
            ),
            UserScramCredentialRecord.RecordType => ReadMessage<UserScramCredentialRecord>(
                ref reader,
                version,
                UserScramCredentialRecord.HighestVersion
            ),
            FeatureLevelRecord.RecordType => ReadMessage<FeatureLevelRecord>(ref reader, version, FeatureLevelRecord.HighestVersion),
            ClientQuotaRecord.RecordType => ReadMessage<ClientQuotaRecord>(ref reader, version, ClientQuotaRecord.HighestVersion),
            ProducerIdsRecord.RecordType => ReadMessage<ProducerIdsRecord>(ref reader, version, ProducerIdsRecord.HighestVersion),
            BrokerRegistrationChangeRecord.RecordType => ReadMessage<BrokerRegistrationChangeRecord>(
                ref reader,
                version,
                BrokerRegistrationChangeRecord.HighestVersion
            ),
            AccessControlEntryRecord.RecordType => ReadMessage<AccessControlEntryRecord>(
                ref reader,
                version,
                AccessControlEntryRecord.HighestVersion
            ),
            RemoveAccessControlEntryRecord.RecordType => ReadMessage<RemoveAccessControlEntryRecord>(
                ref reader,
                version,
                RemoveAccessControlEntryRecord.HighestVersion
            ),
            NoOpRecord.RecordType => ReadMessage<NoOpRecord>(ref reader, version, NoOpRecord.HighestVersion),
            ZkMigrationStateRecord.RecordType => ReadMessage<ZkMigrationStateRecord>(
                ref reader,
                version,
                ZkMigrationStateRecord.HighestVersion
            ),
            RemoveUserScramCredentialRecord.RecordType => ReadMessage<RemoveUserScramCredentialRecord>(
                ref reader,
                version,
                RemoveUserScramCredentialRecord.HighestVersion
            ),
            BeginTransactionRecord.RecordType => ReadMessage<BeginTransactionRecord>(
                ref reader,
                version,
                BeginTransactionRecord.HighestVersion
            ),
            EndTransactionRecord.RecordType => ReadMessage<EndTransactionRecord>(ref reader, version, EndTransactionRecord.HighestVersion),
            AbortTransactionRecord.RecordType => ReadMessage<AbortTransactionRecord>(
                ref reader,
                version,
                AbortTransactionRecord.HighestVersion
            ),
            RemoveDelegationTokenRecord.RecordType => ReadMessage<RemoveDelegationTokenRecord>(
                ref reader,
                version,
                RemoveDelegationTokenRecord.HighestVersion
            ),
            RegisterControllerRecord.RecordType => ReadMessage<RegisterControllerRecord>(
                ref reader,
                version,
                RegisterControllerRecord.HighestVersion
            ),
            UnregisterControllerRecord.RecordType => ReadMessage<UnregisterControllerRecord>(
                ref reader,
                version,
                UnregisterControllerRecord.HighestVersion
            ),
            ClearElrRecord.RecordType => ReadMessage<ClearElrRecord>(ref reader, version, ClearElrRecord.HighestVersion),
            _ => throw new MalformedException(
                $"the metadata log contains a record of type {type}, which this version of Barnabas does not support; use a newer version"
            ),
        };

    private static T ReadMessage<T>(ref ByteReader reader, short version, short highest)
        where T : class, IMessage<T>
    {
        if (version > highest)
        {
            throw new MalformedException(
                $"the metadata log contains a {typeof(T).Name} of version {version}, "
                    + $"but this version of Barnabas supports up to {highest}; "
                    + "use a newer version"
            );
        }

        return T.Read(ref reader, version);
    }
}
