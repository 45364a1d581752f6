using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>Where a reply tells its client for how long it is throttled. Stateless.</summary>
internal static class ThrottleField
{
    private const int ApiBytes = 6;

    /// <summary>The position in the reply; -1 for a version that has no such field.</summary>
    /// <param name="api">Whose reply it is.</param>
    /// <param name="version">Of the reply.</param>
    /// <param name="reply">All that was written, length and header in front.</param>
    /// <param name="bodyAt">Where the body begins.</param>
    public static int Find(ApiInfo api, short version, ReadOnlySpan<byte> reply, int bodyAt) =>
        version >= api.FirstThrottled ? bodyAt : api.Key switch
        {
            ApiKey.ApiVersions when version >= 1 => BehindApis(reply, bodyAt, isFlexible: version >= api.FirstFlexible),
            ApiKey.OffsetDelete => bodyAt + sizeof(short),

            // The last field, with nothing behind it but the number of tags.
            ApiKey.CreateDelegationToken or ApiKey.RenewDelegationToken or ApiKey.ExpireDelegationToken or ApiKey.DescribeDelegationToken =>
                reply.Length - sizeof(int) - (version >= api.FirstFlexible ? 1 : 0),
            _ => -1,
        };

    private static int BehindApis(ReadOnlySpan<byte> reply, int bodyAt, bool isFlexible)
    {
        var reader = new ByteReader(reply);
        reader.Skip(bodyAt + sizeof(short));
        var apis = isFlexible ? (int)reader.ReadUVarInt() - 1 : reader.ReadInt32();
        return reader.Position + (apis * (isFlexible ? ApiBytes + 1 : ApiBytes));
    }
}
