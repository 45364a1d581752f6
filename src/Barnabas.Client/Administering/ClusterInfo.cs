using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A description of a cluster.</summary>
/// <param name="Id">The cluster ID.</param>
/// <param name="Controller">The node ID of the active controller, or null if there is none.</param>
/// <param name="Brokers">The registered brokers, sorted by ID.</param>
public sealed record ClusterInfo(string Id, int? Controller, IReadOnlyList<BrokerInfo> Brokers);

/// <summary>A registered broker.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Host">The advertised host, which can be empty for a broker that is down.</param>
/// <param name="Port">The advertised port.</param>
/// <param name="Rack">The value of <c>broker.rack</c>, or null.</param>
/// <param name="IsFenced">Whether the broker is fenced, because it is starting or down. A fenced broker leads no partitions.</param>
public sealed record BrokerInfo(int Id, string Host, int Port, string? Rack, bool IsFenced);

/// <summary>The versions of one API that a broker supports.</summary>
/// <param name="Key">The API key.</param>
/// <param name="Lowest">The value of <see cref="MinVersion"/>.</param>
/// <param name="Highest">The value of <see cref="MaxVersion"/>.</param>
public sealed record ServedApi(short Key, short Lowest, short Highest)
{
    /// <summary>The lowest supported version.</summary>
    public short MinVersion { get; init; } = Lowest;

    /// <summary>The highest supported version.</summary>
    public short MaxVersion { get; init; } = Highest;

    /// <summary>The former name of <see cref="MinVersion"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public short Lowest
    {
        get => MinVersion;
        init => MinVersion = value;
    }

    /// <summary>The former name of <see cref="MaxVersion"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public short Highest
    {
        get => MaxVersion;
        init => MaxVersion = value;
    }
}
