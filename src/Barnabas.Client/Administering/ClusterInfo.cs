using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A cluster.</summary>
/// <param name="Id">Made when the cluster was.</param>
/// <param name="Controller">The node that decides for all; null while there is none.</param>
/// <param name="Brokers">By id.</param>
public sealed record ClusterInfo(string Id, int? Controller, IReadOnlyList<BrokerInfo> Brokers);

/// <summary>A broker that is registered.</summary>
/// <param name="Id">Its node id.</param>
/// <param name="Host">Where clients connect to; empty for one that is down.</param>
/// <param name="Port">As <paramref name="Host"/>.</param>
/// <param name="Rack">Where it runs, if it says so.</param>
/// <param name="IsFenced">True for one that leads nothing: it starts, or is down.</param>
public sealed record BrokerInfo(int Id, string Host, int Port, string? Rack, bool IsFenced);

/// <summary>An API that a broker serves.</summary>
/// <param name="Key">Its number in the protocol.</param>
/// <param name="Lowest">The lowest version.</param>
/// <param name="Highest">The highest version.</param>
public sealed record ServedApi(short Key, short Lowest, short Highest)
{
    /// <summary>The lowest supported version.</summary>
    public short MinVersion { get; init; } = Lowest;

    /// <summary>The highest supported version.</summary>
    public short MaxVersion { get; init; } = Highest;

    /// <summary>The former name of <see cref="MinVersion"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public short Lowest { get => MinVersion; init => MinVersion = value; }

    /// <summary>The former name of <see cref="MaxVersion"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public short Highest { get => MaxVersion; init => MaxVersion = value; }
}
