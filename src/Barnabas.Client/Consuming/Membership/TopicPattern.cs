using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// Finds the topics whose whole names match a pattern, and those that come later, for the protocol in which members say topics by name. Owned by
/// the client's loop.
/// </summary>
internal sealed class TopicPattern
{
    private readonly ClientCore _core;
    private readonly Regex _regex;
    private readonly string _pattern;
    private readonly bool _excludesInternal;
    private readonly Action<string[]> _changed;
    private readonly Action<CallFault> _fail;
    private readonly LoopTimer _next;
    private string[]? _known;
    private bool _isClosed;

    /// <summary>Asks for nothing yet.</summary>
    /// <param name="core">The client.</param>
    /// <param name="pattern">What brokers understand as well, who match in linear time too.</param>
    /// <param name="excludesInternal">True to skip internal topics.</param>
    /// <param name="changed">Hears of the first result, and of each that differs.</param>
    /// <param name="fail">Receives an error that a retry does not fix.</param>
    /// <exception cref="ArgumentException">The pattern is none.</exception>
    /// <exception cref="NotSupportedException">It looks around or back, which brokers do not.</exception>
    public TopicPattern(ClientCore core, string pattern, bool excludesInternal, Action<string[]> changed, Action<CallFault> fail)
    {
        (_core, _pattern, _excludesInternal, _fail) = (core, pattern, excludesInternal, fail);
        _regex = new Regex($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant | RegexOptions.NonBacktracking);
        _changed = changed;
        _next = new LoopTimer(core.Loop, Ask);
    }

    /// <summary>Looks, once, and then now and then until <see cref="Close"/>.</summary>
    public void Ask() => new Ask<MetadataResponse>
    {
        Target = Target.Any,
        Request = _ => new MetadataRequest { Topics = null, AllowAutoTopicCreation = false },
        Judge = response => response.ErrorCode,
        Done = (response, fault) =>
        {
            if (_isClosed)
            {
                return;
            }

            if (fault is not null && !fault.Error.IsRetriable())
            {
                _fail(fault);
                return;
            }

            _next.Set(fault is null ? _core.Settings.MaxMetadataAgeMs : _core.Settings.MaxBackoffMs);
            if (fault is not null)
            {
                return;
            }

            string[] topics = [.. response!.Topics
                .Where(topic => !(topic.IsInternal && _excludesInternal))
                .Where(topic => topic.ErrorCode == ErrorCode.None && _regex.IsMatch(topic.Name!))
                .Select(topic => topic.Name!).Order(StringComparer.Ordinal)];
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

    /// <summary>Nothing more is said, also of what is being looked up.</summary>
    public void Close()
    {
        _isClosed = true;
        _next.Cancel();
    }
}
