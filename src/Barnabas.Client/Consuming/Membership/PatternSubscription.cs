using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// Periodically matches a pattern against all topic names, for the classic protocol, which subscribes by name. Owned by the client's loop.
/// </summary>
internal sealed class PatternSubscription
{
    private readonly ClientCore _core;
    private readonly NameMatcher _matcher;
    private readonly string _pattern;
    private readonly bool _excludesInternal;
    private readonly Action<string[]> _changed;
    private readonly Action<CallFailure> _fail;
    private readonly LoopTimer _refreshTimer;
    private string[]? _known;
    private bool _isClosed;

    /// <summary>Compiles the pattern, without sending a request.</summary>
    /// <param name="core">The client.</param>
    /// <param name="pattern">A regular expression for whole names. Like the brokers, the client matches in linear time.</param>
    /// <param name="excludesInternal">Whether to skip internal topics.</param>
    /// <param name="changed">Receives the first result, and each different one.</param>
    /// <param name="fail">Receives an error that an operator must fix. Matching is retried nevertheless.</param>
    /// <exception cref="ArgumentException">The pattern is invalid.</exception>
    /// <exception cref="NotSupportedException">The pattern uses lookarounds or backreferences.</exception>
    public PatternSubscription(ClientCore core, string pattern, bool excludesInternal, Action<string[]> changed, Action<CallFailure> fail)
    {
        _core = core;
        _pattern = pattern;
        _excludesInternal = excludesInternal;
        _fail = fail;
        _matcher = new NameMatcher(pattern, PatternSyntax.Subscription);
        _changed = changed;
        _refreshTimer = new LoopTimer(core.Loop, Refresh);
    }

    /// <summary>Matches now, and then periodically until <see cref="Close"/>.</summary>
    public void Refresh() =>
        new RetryingRequest<MetadataResponse>
        {
            Target = RequestTarget.Any,
            CreateRequest = _ => new MetadataRequest { Topics = null, AllowAutoTopicCreation = false },
            GetError = response => response.ErrorCode,
            OnCompleted = (response, failure) =>
            {
                if (_isClosed)
                {
                    return;
                }

                if (failure is not null && !failure.Error.IsRetriable())
                {
                    _fail(failure);
                }

                _refreshTimer.Set(failure is null ? _core.Settings.MaxMetadataAgeMs : _core.Settings.MaxBackoffMs);
                if (failure is not null)
                {
                    return;
                }

                string[] topics =
                [
                    .. response!
                        .Topics.Where(topic => !(topic.IsInternal && _excludesInternal))
                        .Where(topic => topic.ErrorCode == ErrorCode.None && _matcher.IsMatch(topic.Name!))
                        .Select(topic => topic.Name!)
                        .Order(StringComparer.Ordinal),
                ];
                if (_known is null || !topics.AsSpan().SequenceEqual(_known))
                {
                    _known = topics;
                    if (topics.Length == 0)
                    {
                        _core.Settings.OnWarning($"No topic matches the pattern '{_pattern}' yet. The pattern must match the whole name");
                    }

                    _changed(topics);
                }
            },
        }.Start(_core, _core.Settings.RequestTimeoutMs);

    /// <summary>Stops matching, and drops the result of a request in flight.</summary>
    public void Close()
    {
        _isClosed = true;
        _refreshTimer.Cancel();
    }
}
