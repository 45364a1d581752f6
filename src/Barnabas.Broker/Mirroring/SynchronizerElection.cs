using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Peers;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring;

/// <summary>
/// Decides whether this broker is the synchronizer: the unfenced broker with the lowest ID among those that support mirrors. A registration
/// does not show that support, so each broker with a lower ID is probed once per epoch. Owned by the mirrors' loop.
/// </summary>
/// <param name="local">This cluster.</param>
/// <param name="changed">Runs when the decision may have changed.</param>
internal sealed class SynchronizerElection(TargetCluster local, Action changed)
{
    private const long TimeoutMs = 2_000,
        RetryMs = 1_000;

    private readonly Dictionary<int, (long Epoch, bool SupportsMirrors)> _probed = [];
    private bool _isProbing;

    /// <summary>Returns the decision. A broker that has not responded counts as the synchronizer.</summary>
    public bool IsLocal()
    {
        foreach (var broker in local.Image.Brokers.Values.Where(broker => !broker.IsFenced).OrderBy(broker => broker.Id))
        {
            if (broker.Id == local.NodeId)
            {
                return true;
            }

            if (!_probed.TryGetValue(broker.Id, out var result) || result.Epoch != broker.Epoch)
            {
                Probe(broker.Id, broker.Epoch);
                return false;
            }

            if (result.SupportsMirrors)
            {
                return false;
            }
        }

        return false;
    }

    private void Probe(int id, long epoch)
    {
        if (_isProbing)
        {
            return;
        }

        // No mirror has this name, so the response is empty.
        _isProbing = true;
        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Mirrors, Name = "." };
        local.Brokers.Call<DescribeStatisticsResponse>(id, request, TimeoutMs, (response, failure) => local.Post(() =>
            {
                var isKnown = response is not null || failure == PeerFailure.Unsupported;
                if (isKnown)
                {
                    _probed[id] = (epoch, response is { ErrorCode: not ErrorCode.InvalidRequest });
                }

                new LoopTimer(local.Loop, () =>
                {
                    _isProbing = false;
                    changed();
                }).Set(isKnown ? 0 : RetryMs);
            }));
    }
}
