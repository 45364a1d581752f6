using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>An advertised listener of a node. Immutable.</summary>
/// <param name="Name">The listener name.</param>
/// <param name="Host">The advertised host.</param>
/// <param name="Port">The advertised port.</param>
/// <param name="SecurityProtocol">0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.</param>
public sealed record NodeEndpoint(string Name, string Host, ushort Port, short SecurityProtocol);

/// <summary>The range of levels that a node supports for a feature. Immutable.</summary>
public sealed record FeatureRange(string Name, short Lowest, short Highest)
{
    public bool Contains(short level) => level >= Lowest && level <= Highest;
}

/// <summary>A registered broker. Immutable; any thread may read it.</summary>
public sealed record BrokerImage
{
    public required int Id { get; init; }

    /// <summary>The broker epoch: the offset of this incarnation's registration in the metadata log.</summary>
    public required long Epoch { get; init; }

    /// <summary>The random ID of the broker's process.</summary>
    public required Uuid IncarnationId { get; init; }

    public required ImmutableArray<NodeEndpoint> Endpoints { get; init; }

    public required ImmutableArray<FeatureRange> Features { get; init; }

    public string? Rack { get; init; }

    /// <summary>Whether the broker may not lead or serve clients, because it has just registered or its session has expired.</summary>
    public bool IsFenced { get; init; } = true;

    /// <summary>Whether the broker is transferring its leaderships before it stops.</summary>
    public bool IsInControlledShutdown { get; init; }

    /// <summary>Whether the broker may lead partitions and join an ISR.</summary>
    public bool IsActive => !IsFenced && !IsInControlledShutdown;

    /// <summary>The IDs of the broker's online log directories.</summary>
    public ImmutableArray<Uuid> Directories { get; init; } = [];

    /// <summary>The log directories that accept no new replicas.</summary>
    public ImmutableArray<Uuid> CordonedDirectories { get; init; } = [];

    /// <summary>Whether all log directories are cordoned, so that the broker accepts no new replica.</summary>
    public bool IsFullyCordoned
    {
        get
        {
            foreach (var directory in Directories)
            {
                if (!CordonedDirectories.Contains(directory))
                {
                    return false;
                }
            }

            return Directories.Length > 0;
        }
    }

    /// <summary>
    /// Whether a replica in the directory is usable: the directory is online, or the replica has no directory assignment yet. A broker
    /// that has registered before the metadata version had directories lists none, so only a marker takes its replicas offline.
    /// </summary>
    public bool IsDirectoryOnline(Uuid directory) =>
        directory == DirectoryIds.Unassigned
        || directory == DirectoryIds.Migrating
        || (Directories.IsEmpty ? !DirectoryIds.IsOffline(directory) : Directories.Contains(directory));

    /// <summary>Returns the advertised endpoint of a listener, or null if the broker has no listener with that name.</summary>
    public NodeEndpoint? FindEndpoint(string listener)
    {
        foreach (var endpoint in Endpoints)
        {
            if (endpoint.Name == listener)
            {
                return endpoint;
            }
        }

        return null;
    }

    internal static BrokerImage From(RegisterBrokerRecord record) =>
        new()
        {
            Id = record.BrokerId,
            Epoch = record.BrokerEpoch,
            IncarnationId = record.IncarnationId,
            Endpoints = [.. record.EndPoints.ConvertAll(e => new NodeEndpoint(e.Name, e.Host, e.Port, e.SecurityProtocol))],
            Features = [.. record.Features.ConvertAll(f => new FeatureRange(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion))],
            Rack = record.Rack,
            IsFenced = record.Fenced,
            IsInControlledShutdown = record.InControlledShutdown,
            Directories = [.. record.LogDirs],
            CordonedDirectories = record.CordonedLogDirs is { } cordoned ? [.. cordoned] : [],
        };

    internal BrokerImage Apply(BrokerRegistrationChangeRecord change) =>
        this with
        {
            IsFenced = change.Fenced == 0 ? IsFenced : change.Fenced > 0,
            IsInControlledShutdown = IsInControlledShutdown || change.InControlledShutdown > 0,
            Directories = change.LogDirs.Count > 0 ? [.. change.LogDirs] : Directories,
            CordonedDirectories = change.CordonedLogDirs is { } cordoned ? [.. cordoned] : CordonedDirectories,
        };

    internal MetadataRecord ToRecord(MetadataVersion metadataVersion)
    {
        var version = metadataVersion.RegisterBrokerRecordVersion;
        var record = new RegisterBrokerRecord
        {
            BrokerId = Id,
            IncarnationId = IncarnationId,
            BrokerEpoch = Epoch,
            EndPoints = Endpoints.ToList(e => new RegisterBrokerRecord.BrokerEndpoint
            {
                Name = e.Name,
                Host = e.Host,
                Port = e.Port,
                SecurityProtocol = e.SecurityProtocol,
            }),
            Features = Features.ToList(f => new RegisterBrokerRecord.BrokerFeature
            {
                Name = f.Name,
                MinSupportedVersion = f.Lowest,
                MaxSupportedVersion = f.Highest,
            }),
            Rack = Rack,
            Fenced = IsFenced,
            InControlledShutdown = IsInControlledShutdown,
            LogDirs = version >= 3 ? [.. Directories] : [],
            CordonedLogDirs = version >= 4 && CordonedDirectories.Length > 0 ? [.. CordonedDirectories] : null,
        };
        return new MetadataRecord(RegisterBrokerRecord.RecordType, version, record);
    }
}

/// <summary>A registered controller. Immutable; any thread may read it.</summary>
public sealed record ControllerImage
{
    public required int Id { get; init; }

    public required Uuid IncarnationId { get; init; }

    public required ImmutableArray<NodeEndpoint> Endpoints { get; init; }

    public required ImmutableArray<FeatureRange> Features { get; init; }

    internal static ControllerImage From(RegisterControllerRecord record) =>
        new()
        {
            Id = record.ControllerId,
            IncarnationId = record.IncarnationId,
            Endpoints = [.. record.EndPoints.ConvertAll(e => new NodeEndpoint(e.Name, e.Host, e.Port, e.SecurityProtocol))],
            Features = [.. record.Features.ConvertAll(f => new FeatureRange(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion))],
        };

    internal static ControllerImage From(ControllerRegistrationRequest request) =>
        new()
        {
            Id = request.ControllerId,
            IncarnationId = request.IncarnationId,
            Endpoints = [.. request.Listeners.ConvertAll(l => new NodeEndpoint(l.Name, l.Host, l.Port, l.SecurityProtocol))],
            Features = [.. request.Features.ConvertAll(f => new FeatureRange(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion))],
        };

    internal MetadataRecord ToRecord() =>
        new(
            RegisterControllerRecord.RecordType,
            0,
            new RegisterControllerRecord
            {
                ControllerId = Id,
                IncarnationId = IncarnationId,
                EndPoints = Endpoints.ToList(e => new RegisterControllerRecord.ControllerEndpoint
                {
                    Name = e.Name,
                    Host = e.Host,
                    Port = e.Port,
                    SecurityProtocol = e.SecurityProtocol,
                }),
                Features = Features.ToList(f => new RegisterControllerRecord.ControllerFeature
                {
                    Name = f.Name,
                    MinSupportedVersion = f.Lowest,
                    MaxSupportedVersion = f.Highest,
                }),
            }
        );
}

/// <summary>Converts the immutable arrays of images to the lists of messages.</summary>
internal static class ImageLists
{
    public static List<TTo> ToList<TFrom, TTo>(this ImmutableArray<TFrom> from, Func<TFrom, TTo> convert)
    {
        var list = new List<TTo>(from.Length);
        foreach (var item in from)
        {
            list.Add(convert(item));
        }

        return list;
    }
}
