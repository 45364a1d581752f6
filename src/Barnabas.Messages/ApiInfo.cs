namespace Barnabas.Messages;

/// <summary>The listeners that serve an API.</summary>
[Flags]
public enum ApiListeners : byte
{
    Broker = 1,
    Controller = 2,
}

/// <summary>The metadata of a Kafka API.</summary>
/// <param name="Key">The API key.</param>
/// <param name="Name">The API's name, such as "Metadata".</param>
/// <param name="Lowest">The lowest version.</param>
/// <param name="Highest">The highest version, including unstable ones.</param>
/// <param name="LatestStable">The highest version that is advertised unless unstable versions are enabled.</param>
/// <param name="FirstFlexible">The first version with tagged fields, or 32767 if there is none.</param>
/// <param name="Listeners">The listeners that serve the API.</param>
/// <param name="FirstThrottled">The first version whose response starts with the throttle time, or 32767 if there is none.</param>
public sealed record ApiInfo(
    ApiKey Key,
    string Name,
    short Lowest,
    short Highest,
    short LatestStable,
    short FirstFlexible,
    ApiListeners Listeners,
    short FirstThrottled
)
{
    /// <summary>Whether only Barnabas has the API. See <see cref="PrivateApis"/>.</summary>
    public bool IsPrivate => (short)Key >= ApiTable.FirstPrivateKey;

    /// <summary>Returns whether the version exists, even if it is unstable.</summary>
    public bool Supports(short version) => version >= Lowest && version <= Highest;

    /// <summary>Returns the request header version for an API version.</summary>
    public short RequestHeaderVersion(short version) => version >= FirstFlexible ? (short)2 : (short)1;

    /// <summary>
    /// Returns the response header version. It is always 0 for ApiVersions, because the client may not know the supported versions yet.
    /// </summary>
    public short ResponseHeaderVersion(short version) => version >= FirstFlexible && Key != ApiKey.ApiVersions ? (short)1 : (short)0;
}
