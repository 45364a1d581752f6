using Barnabas.Broker.Raft;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// The KRaft metrics of every node. Rates and averages cover the time since the previous scrape. Owned by the scrapes, which are
/// serialized.
/// </summary>
internal sealed class QuorumFamilies(QuorumDriver quorum)
{
    private const string Prefix = "kafka_server_raftmetrics_";

    private QuorumTotals _last = quorum.Counters.Totals;
    private long _lastMs = quorum.NowMs;

    public void Write(PrometheusText text)
    {
        var status = quorum.Status;
        Gauge("current_leader", status.ActiveControllerId, "Node ID of the quorum leader, or -1");
        Gauge("current_epoch", status.LeaderEpoch, "Current epoch of the quorum");
        Gauge("current_vote", status.VotedId, "Node ID in this node's stored vote, or -1");
        Gauge("high_watermark", status.HighWatermark, "High watermark of the metadata log");
        Gauge("log_end_offset", status.EndOffset, "Log end offset of the metadata log");
        text.Begin(Prefix + "current_state", MetricKind.Gauge, "1 for this node's current role in the quorum");
        text.Add(MetricLabels.Create(("current_state", status.Role)), 1);

        var (totals, nowMs) = (quorum.Counters.Totals, quorum.NowMs);
        var seconds = Math.Max(1, nowMs - _lastMs) / 1000.0;
        Gauge("append_records_rate", (totals.AppendedRecords - _last.AppendedRecords) / seconds, "Records per second appended as leader");
        Gauge("fetch_records_rate", (totals.FetchedRecords - _last.FetchedRecords) / seconds, "Records per second fetched from the leader");
        Gauge(
            "commit_latency_avg",
            (totals.CommitLatencyUs - _last.CommitLatencyUs) / 1000.0 / (totals.Commits - _last.Commits),
            "Average milliseconds from an append to its commit; NaN without commits"
        );
        (_last, _lastMs) = (totals, nowMs);

        var traffic = quorum.Counters.Traffic;
        Counter("request", traffic.Requests, "Number of requests sent to voters");
        Counter("response", traffic.Responses, "Number of responses received from voters");
        Counter("outgoing_byte", traffic.RequestBytes, "Bytes of the requests sent to voters");
        Counter("incoming_byte", traffic.ResponseBytes, "Bytes of the responses received from voters");

        void Gauge(string name, double value, string help)
        {
            text.Begin(Prefix + name, MetricKind.Gauge, help);
            text.Add(MetricLabels.None, value);
        }

        void Counter(string name, long value, string help)
        {
            text.Begin($"kafka_server_raftchannelmetrics_{name}_total", MetricKind.Counter, help);
            text.Add(MetricLabels.None, value);
        }
    }
}
