using System.Buffers;
using System.Net;
using System.Text.Json;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Audit;

/// <summary>
/// Writes audit events to a JSON lines file or to the operator log. Repetitions of an event are aggregated into one line per minute, so
/// that a retrying client cannot flood the log. Any thread may record events; a dedicated loop, which may block on the disk, writes them.
/// </summary>
internal sealed class AuditLog
{
    /// <summary>The maximum number of distinct events per <see cref="AgainMs"/>. Further events are only counted.</summary>
    public const int EventsMax = 1000;

    /// <summary>The interval during which repetitions of an event are aggregated.</summary>
    public const long AgainMs = 60_000;

    private const string Source = "audit";

    private readonly Lock _gate = new();
    private readonly Dictionary<AuditEvent, long> _times = [];
    private readonly AuditSettings _settings;
    private readonly IDisk _disk;
    private readonly OperatorLog _log;
    private readonly Loop _loop;
    private readonly LoopTimer _timer;
    private bool _isTimed, _hasFailed;
    private long _untold, _denied, _wouldBeDenied, _failedLogins;

    /// <summary>Creates an audit log.</summary>
    /// <param name="settings">The events to record, and their destination.</param>
    /// <param name="disk">The disk that holds the file.</param>
    /// <param name="log">Receives the events if no file is configured, and errors about the file.</param>
    /// <param name="loop">A dedicated loop, whose turns may block.</param>
    public AuditLog(AuditSettings settings, IDisk disk, OperatorLog log, Loop loop)
    {
        (_settings, _disk, _log, _loop) = (settings, disk, log, loop);
        _timer = new LoopTimer(loop, Repeat);
        if (settings.File is not null)
        {
            // Open the file now, so that a wrong path is reported before the first event is lost.
            loop.Post(new ActionTask(() => Append([])));
        }
    }

    /// <summary>The number of denied operations.</summary>
    public long DeniedCount => Volatile.Read(ref _denied);

    /// <summary>The number of operations that would have been denied outside shadow mode.</summary>
    public long WouldBeDeniedCount => Volatile.Read(ref _wouldBeDenied);

    /// <summary>The number of failed authentications.</summary>
    public long FailedLoginCount => Volatile.Read(ref _failedLogins);

    /// <summary>Records an authorization decision.</summary>
    public void Judged(in AuditedAccess access)
    {
        if (!access.IsAllowed)
        {
            Interlocked.Increment(ref access.IsShadow ? ref _wouldBeDenied : ref _denied);
        }

        if (access.IsAllowed ? _settings.TellsAllowed : _settings.TellsDenied)
        {
            Tell(new AuditEvent(
                access.IsAllowed ? "allowed" : access.IsShadow ? "would be denied" : "denied",
                access.Caller.Name, access.Caller.Host, $"{access.Api}", $"{access.Operation}", $"{access.Kind}", access.Name));
        }
    }

    /// <summary>Records a failed authentication.</summary>
    /// <param name="claimedName">The unverified user name, or null if the client sent none.</param>
    /// <param name="address">The client's address.</param>
    /// <param name="mechanism">The mechanism, such as SCRAM-SHA-512 or TLS.</param>
    /// <param name="reason">The reason for the failure, which must not contain secrets.</param>
    public void LoginFailed(string? claimedName, IPAddress address, string mechanism, string reason)
    {
        Interlocked.Increment(ref _failedLogins);
        if (_settings.TellsDenied)
        {
            Tell(new AuditEvent("login failed", claimedName ?? "", Caller.TextOf(address), mechanism, reason, null, null));
        }
    }

    /// <summary>Writes the pending repetition counts, stops the timer, and then calls <paramref name="ended"/>.</summary>
    public void Close(Action ended) => _loop.Post(new ActionTask(() =>
    {
        Repeat();
        _timer.Cancel();
        ended();
    }));

    private void Tell(AuditEvent told)
    {
        lock (_gate)
        {
            if (_times.TryGetValue(told, out var times))
            {
                _times[told] = times + 1;
                return;
            }

            if (_times.Count >= EventsMax)
            {
                _untold++;
                return;
            }

            _times.Add(told, 0);
        }

        _loop.Post(new ActionTask(() =>
        {
            Write([(told, 1)]);
            if (!_isTimed)
            {
                _isTimed = true;
                _timer.Set(AgainMs);
            }
        }));
    }

    // A repeated event gets another line and stays aggregated. All other events are forgotten.
    private void Repeat()
    {
        List<(AuditEvent Told, long Times)> again;
        long untold;
        lock (_gate)
        {
            again = [.. _times.Where(pair => pair.Value > 0).Select(pair => (pair.Key, pair.Value))];
            untold = _untold;
            _times.Clear();
            _untold = 0;
            again.ForEach(pair => _times.Add(pair.Told, 0));
        }

        Write(again);
        if (untold > 0)
        {
            _log.Warn(Source, $"{untold} audit events were dropped: the limit is {EventsMax} distinct events per minute");
        }

        _isTimed = again.Count > 0;
        if (_isTimed)
        {
            _timer.Set(AgainMs);
        }
    }

    private void Write(List<(AuditEvent Told, long Times)> events)
    {
        if (events.Count == 0)
        {
            return;
        }

        if (_settings.File is null)
        {
            foreach (var (told, times) in events)
            {
                _log.Info(Source, times > 1 ? $"{told}, {times} times" : told.ToString(), json => told.Write(json, times));
            }

            return;
        }

        Append(Lines(events));
    }

    private void Append(ReadOnlySpan<byte> lines)
    {
        try
        {
            // The file is reopened for each write, so that log rotation can move it.
            using var file = _disk.Open(_settings.File!, FileOpen.OpenOrCreate);
            file.Write(lines, file.Length);
            _hasFailed = false;
        }
        catch (IOException fault)
        {
            if (!_hasFailed)
            {
                _hasFailed = true;
                _log.Error(Source, $"{AuditSettings.FileKey}: cannot write to {_settings.File}; audit events are being lost", fault);
            }
        }
    }

    private ReadOnlySpan<byte> Lines(List<(AuditEvent Told, long Times)> events)
    {
        var lines = new ArrayBufferWriter<byte>();
        foreach (var (told, times) in events)
        {
            using (var json = new Utf8JsonWriter(lines, OperatorLog.JsonLine))
            {
                json.WriteStartObject();
                json.WriteString("time", DateTimeOffset.FromUnixTimeMilliseconds(_loop.NowWallMs).UtcDateTime);
                json.WriteNumber("node", _settings.NodeId);
                told.Write(json, times);
                json.WriteEndObject();
            }

            lines.Write("\n"u8);
        }

        return lines.WrittenSpan;
    }
}
