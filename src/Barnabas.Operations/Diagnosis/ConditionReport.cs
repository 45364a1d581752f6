using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Condition = Barnabas.Messages.DescribeStatisticsResponse.Condition;

namespace Barnabas.Operations.Diagnosis;

/// <summary>The outcome of a request for a broker's conditions.</summary>
internal enum ReportStatus
{
    /// <summary>The broker has listed its conditions.</summary>
    Listed,

    /// <summary>The broker runs Apache Kafka or an earlier version.</summary>
    NotSupported,

    /// <summary>The principal may not describe the cluster.</summary>
    Denied,

    /// <summary>The broker accepted the connection, and closed it without a response.</summary>
    Closed,

    /// <summary>The broker has not responded in time.</summary>
    TimedOut,

    /// <summary>The broker is unreachable, or has failed in another way.</summary>
    Failed,
}

/// <summary>The conditions of one broker, or the reason why they are unknown. Immutable.</summary>
/// <param name="BrokerId">The broker.</param>
/// <param name="Status">The outcome of the request.</param>
/// <param name="Error">Why the request has failed, or empty.</param>
internal sealed record ConditionReport(int BrokerId, ReportStatus Status, string Error = "")
{
    /// <summary>The current conditions, and those that have ended recently.</summary>
    public IReadOnlyList<Condition> Conditions { get; init; } = [];

    /// <summary>The kinds of which the broker has more current conditions than it lists.</summary>
    public IReadOnlyList<ConditionKind> LimitedKinds { get; init; } = [];

    /// <summary>Whether the broker has sent a response, so that its process certainly runs.</summary>
    public bool HasResponded => Status is not (ReportStatus.Closed or ReportStatus.TimedOut or ReportStatus.Failed);

    /// <summary>
    /// Requests the conditions of brokers concurrently. Each request has a separate connection, because a client's pool does not reach
    /// fenced brokers, and its retries would hide how a connection fails.
    /// </summary>
    public static Task<ConditionReport[]> ReadAsync(
        IEnumerable<BrokerInfo> brokers,
        ConnectionSettings settings,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        Task.WhenAll(
            brokers.Where(broker => broker.Host.Length > 0).Select(broker => ReadAsync(broker, settings, timeout, cancellationToken))
        );

    /// <summary>Returns the current conditions of some kinds.</summary>
    public IEnumerable<Condition> GetCurrent(params ConditionKind[] kinds) =>
        Conditions.Where(condition => condition.EndedMs < 0 && kinds.Contains((ConditionKind)condition.Kind));

    private static async Task<ConditionReport> ReadAsync(
        BrokerInfo broker,
        ConnectionSettings settings,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            return await DirectConnection
                .RunAsync(new(broker.Host, broker.Port), settings, connection => Read(broker.Id, connection), limit.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new(broker.Id, ReportStatus.TimedOut, $"no response within {timeout.TotalSeconds} s");
        }
        catch (Exception error)
            when (error is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown })
        {
            return new(broker.Id, ReportStatus.Closed, error.Message);
        }
        catch (Exception error)
            when (error is SocketException or AuthenticationException or MalformedException or UnsupportedVersionException)
        {
            return new(broker.Id, ReportStatus.Failed, error.Message);
        }
    }

    private static ConditionReport Read(int id, DirectConnection connection)
    {
        var response =
            connection.ApiVersions.Negotiate(ApiKey.DescribeStatistics, 0, 0) < 0
                ? null
                : connection.Send<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Conditions }, 0);
        return response switch
        {
            // An earlier version rejects a kind of statistics that it does not know.
            null or { ErrorCode: ErrorCode.InvalidRequest } => new(id, ReportStatus.NotSupported),
            { ErrorCode: ErrorCode.ClusterAuthorizationFailed } => new(id, ReportStatus.Denied, "the check needs Describe on the cluster"),
            { ErrorCode: not ErrorCode.None } => new(id, ReportStatus.Failed, $"{response.ErrorCode}"),

            // A new node may have taken over the address of a fenced broker.
            _ when response.NodeId != id => new(id, ReportStatus.Failed, $"its address belongs to broker {response.NodeId}"),
            _ => new(id, ReportStatus.Listed)
            {
                Conditions = response.Conditions,
                LimitedKinds = response.LimitedConditionKinds.ConvertAll(kind => (ConditionKind)kind),
            },
        };
    }
}
