using Barnabas.Base.Loops;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>
/// Charges a request's time on the background pool to <c>request_percentage</c>, from creation until disposal. Dispose it before the
/// request completes, so that the response includes the throttle time. Owned by the thread that does the work.
/// </summary>
internal readonly ref struct BackgroundQuotaScope
{
    private readonly QuotaAccount? _account;
    private readonly Loop _loop;
    private readonly long _startUs;

    public BackgroundQuotaScope(Request request)
    {
        _account = request.Allowance?.RequestTime;
        _loop = request.Loop;
        _startUs = _account is null ? 0 : _loop.MeasureUs();
    }

    public void Dispose()
    {
        if (_account is not null)
        {
            var nowUs = _loop.MeasureUs();
            _account.Charge(nowUs - _startUs, nowUs);
        }
    }
}
