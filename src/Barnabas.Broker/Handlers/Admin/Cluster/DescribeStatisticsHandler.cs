using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Metrics.Lag;
using Barnabas.Broker.Metrics.Statistics;
using Barnabas.Broker.Mirroring;
using Barnabas.Broker.Network;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>
/// Returns this broker's history, rates, lag, connections, mirrors, tiers, failures or conditions to a client, or unread records to
/// another broker.
/// </summary>
/// <param name="statistics">The broker's statistics.</param>
/// <param name="mirrors">The broker's mirrors.</param>
/// <param name="schemas">The broker's schemas.</param>
/// <param name="lookups">A loop that may block.</param>
internal sealed class DescribeStatisticsHandler(BrokerStatistics statistics, BrokerMirrors mirrors, BrokerSchemas schemas, Loop lookups)
    : MessageHandler<DescribeStatisticsRequest>(ApiKey.DescribeStatistics)
{
    private const int MaxPoints = 1000,
        MaxStepMs = 3_600_000;

    /// <summary>The time after which the remaining unread records are reported as unknown, so that other lookups can run.</summary>
    private const long MaxLookupUs = 250_000;

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeStatisticsRequest message)
    {
        void Respond(DescribeStatisticsResponse response)
        {
            response.Brokers = [.. statistics.Sources.Image.Brokers.Values.Select(broker => broker.Id)];
            request.Complete(response);
        }

        switch ((StatisticsKind)message.Kind)
        {
            case StatisticsKind.NodeHistory or StatisticsKind.TopicHistory or StatisticsKind.GroupHistory when HasValidGrid(message):
                statistics.Post(queries => Respond(queries.GetHistory(message, request.Permissions)));
                break;
            case StatisticsKind.Summary:
                statistics.Post(queries => queries.GetSummary(request.Permissions, Respond));
                break;
            case StatisticsKind.Connections:
                var seesAll = request.Permissions?.IsAllowed(AclOperationCode.Describe) != false;
                new ConnectionListing(seesAll ? null : request.Connection).Start(statistics.Sources.Network, Respond);
                break;
            case StatisticsKind.UnreadRecords when message.Positions.Count <= RemoteLeaders.MaxPositions:
                request.ExemptIfBroker();
                request.CompleteOn(lookups, () => FindUnread(message));
                break;
            case StatisticsKind.MirroredReleases when message.Positions.Count == 1:
                request.ExemptIfBroker();
                MirroredReleases.Search(statistics.Sources.Replicas, message, lookups, Respond);
                break;
            case StatisticsKind.Mirrors when message.Positions.Count > 0:
                Respond(mirrors.DescribeCleanedOffsets(message.Positions));
                break;
            case StatisticsKind.Mirrors:
                mirrors.Describe(message.Name, Respond);
                break;
            case StatisticsKind.Tiers:
                statistics.Post(queries => Respond(queries.GetTiers(message.Name, request.Permissions)));
                break;
            case StatisticsKind.Failures when TieredTopics.List(statistics.Sources.Image).Any():
                statistics.Post(queries => Respond(AddFailures(queries.GetTiers("", request.Permissions))));
                break;
            case StatisticsKind.Failures:
                Respond(AddFailures(new()));
                break;
            case StatisticsKind.Conditions:
                Respond(statistics.Sources.Conditions.Describe());
                break;
            case StatisticsKind.Registry:
                Respond(new() { RegistryPort = schemas.RegistryPort, HasSchemas = schemas.Source is not null });
                break;
            default:
                request.Complete(new DescribeStatisticsResponse { ErrorCode = ErrorCode.InvalidRequest });
                break;
        }
    }

    private static DescribeStatisticsResponse.Failure ToResponse(ContainedFailure failure) =>
        new()
        {
            Kind = (sbyte)failure.Kind,
            Subject = failure.Subject,
            Message = failure.Message,
            Count = failure.Count,
            AgeMs = failure.AgeMs,
        };

    private static bool HasValidGrid(DescribeStatisticsRequest message) =>
        message is { PointCount: > 0 and <= MaxPoints, StepMs: >= Series.LiveStepMs and <= MaxStepMs, EndMs: > 0 and < long.MaxValue / 2 };

    private DescribeStatisticsResponse AddFailures(DescribeStatisticsResponse response)
    {
        response.Failures = statistics.Sources.Failures.List().ConvertAll(ToResponse);
        return response;
    }

    private DescribeStatisticsResponse FindUnread(DescribeStatisticsRequest message)
    {
        var endUs = lookups.MeasureUs() + MaxLookupUs;
        return new DescribeStatisticsResponse
        {
            Unread = message.Positions.ConvertAll(position =>
                lookups.MeasureUs() < endUs
                && RecordTimes.TryRead(statistics.Sources.Replicas.Find(position.TopicId, position.Partition), position.Offset) is { } found
                    ? new DescribeStatisticsResponse.UnreadRecord
                    {
                        Offset = found.Offset,
                        Exists = found.Exists,
                        TimestampMs = found.TimestampMs,
                    }
                    : new DescribeStatisticsResponse.UnreadRecord { Offset = -1 }
            ),
        };
    }
}
