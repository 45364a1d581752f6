using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers;

/// <summary>The feature levels that a broker reports in ApiVersions responses.</summary>
/// <param name="Supported">The levels that this version supports.</param>
/// <param name="Finalized">The levels that the cluster has finalized.</param>
/// <param name="FinalizedEpoch">The metadata offset of the finalized levels, or -1 if there is none.</param>
public sealed record FeatureView(
    IReadOnlyList<SupportedFeatureLevels> Supported,
    IReadOnlyList<FinalizedFeatureLevel> Finalized,
    long FinalizedEpoch
)
{
    public static FeatureView Empty { get; } = new([], [], -1);

    /// <summary>Creates a view of the supported features and the latest finalized levels. Safe for any thread.</summary>
    public static FeatureView From(QuorumDriver quorum)
    {
        var image = quorum.Publisher.Image;
        var kraft = new FinalizedFeatureLevel(SupportedFeatures.KRaftVersion, quorum.Status.KRaftVersion);
        var finalized = image.Features.All.Where(f => SupportedFeatures.IsSupported(f.Name, f.Level));
        return new FeatureView(
            [.. SupportedFeatures.All.Select(f => new SupportedFeatureLevels(f.Name, f.Lowest, f.Highest))],
            [.. finalized.Select(f => new FinalizedFeatureLevel(f.Name, f.Level)).Append(kraft).Where(f => f.Level > 0)],
            image.EndOffset - 1
        );
    }
}

/// <summary>The range of levels that this version supports for a feature.</summary>
public readonly record struct SupportedFeatureLevels(string Name, short Lowest, short Highest);

/// <summary>The finalized level of a feature.</summary>
public readonly record struct FinalizedFeatureLevel(string Name, short Level);

/// <summary>
/// Advertises the APIs in the listener's handler table, plus the old Produce versions. Returns REBOOTSTRAP_REQUIRED to a client that
/// expects another cluster or node at this address.
/// </summary>
/// <param name="features">Returns the current feature levels.</param>
/// <param name="clusterId">The cluster ID that clients must expect, or null to skip the check.</param>
/// <param name="nodeId">The node ID that clients must expect.</param>
public sealed class ApiVersionsHandler(Func<FeatureView> features, string? clusterId = null, int nodeId = -1) : IRequestHandler
{
    private const int AnyNode = -1;

    /// <inheritdoc/>
    public ApiKey Key => ApiKey.ApiVersions;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        if (!request.IsVersionServed)
        {
            // The response uses version 0 and lists only ApiVersions, which is all that the client needs to retry.
            request.Complete(
                new ApiVersionsResponse
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ApiKeys = [ToVersion(request.Connection.Listener.Handlers.Find((short)ApiKey.ApiVersions)!)],
                }
            );
            return;
        }

        var message = MessageCodec.Decode<ApiVersionsRequest>(request.Body, request.ApiVersion);
        if (request.ApiVersion >= 3 && !(IsSoftwareName(message.ClientSoftwareName) && IsSoftwareName(message.ClientSoftwareVersion)))
        {
            request.Complete(new ApiVersionsResponse { ErrorCode = ErrorCode.InvalidRequest });
            return;
        }

        if (request.Connection.Activity.SoftwareName.Length == 0)
        {
            request.Connection.Activity.SetSoftware(message.ClientSoftwareName, message.ClientSoftwareVersion);
        }

        var error = CheckClusterAndNode(message);
        request.Complete(
            error == ErrorCode.None
                ? CreateResponse(request, PrivateApis.AreRequested(message))
                : new ApiVersionsResponse { ErrorCode = error }
        );
    }

    // From version 5, a client sends the cluster and node that it expects. Its bootstrap connections send neither.
    private ErrorCode CheckClusterAndNode(ApiVersionsRequest message)
    {
        if (message.ClusterId is null != (message.NodeId == AnyNode))
        {
            return ErrorCode.InvalidRequest;
        }

        return message.ClusterId is null || clusterId is null || (message.ClusterId == clusterId && message.NodeId == nodeId)
            ? ErrorCode.None
            : ErrorCode.RebootstrapRequired;
    }

    private ApiVersionsResponse CreateResponse(Request request, bool listsPrivateApis)
    {
        var response = new ApiVersionsResponse
        {
            ApiKeys = request
                .Connection.Listener.Handlers.Served.Where(api => listsPrivateApis || !ApiTable.Get(api.Handler.Key).IsPrivate)
                .Select(ToVersion)
                .ToList(),
        };
        if (request.ApiVersion < 3)
        {
            return response;
        }

        var view = features();
        response.SupportedFeatures = view
            .Supported
            // Before version 4, clients reject a minimum level of 0.
            .Where(feature => request.ApiVersion >= 4 || feature.Lowest > 0)
            .Select(feature => new ApiVersionsResponse.SupportedFeatureKey
            {
                Name = feature.Name,
                MinVersion = feature.Lowest,
                MaxVersion = feature.Highest,
            })
            .ToList();
        response.FinalizedFeaturesEpoch = view.FinalizedEpoch;
        response.FinalizedFeatures = view
            .Finalized.Select(feature => new ApiVersionsResponse.FinalizedFeatureKey
            {
                Name = feature.Name,
                MinVersionLevel = feature.Level,
                MaxVersionLevel = feature.Level,
            })
            .ToList();
        return response;
    }

    /// <summary>
    /// Returns the advertised version range of an API. As in Kafka, Produce is advertised from version 0, because old versions of
    /// librdkafka disable compression if version 2 is missing.
    /// </summary>
    private static ApiVersionsResponse.ApiVersion ToVersion(ServedApi api) =>
        new()
        {
            ApiKey = (short)api.Handler.Key,
            MinVersion = api.Handler.Key == ApiKey.Produce ? (short)0 : api.Lowest,
            MaxVersion = api.Highest,
        };

    /// <summary>Whether the name consists of letters, digits, dots and hyphens, and starts and ends with a letter or digit.</summary>
    private static bool IsSoftwareName(string name)
    {
        if (name.Length == 0 || !char.IsAsciiLetterOrDigit(name[0]) || !char.IsAsciiLetterOrDigit(name[^1]))
        {
            return false;
        }

        foreach (var c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('.' or '-'))
            {
                return false;
            }
        }

        return true;
    }
}
