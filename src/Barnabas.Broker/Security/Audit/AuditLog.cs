using System.Buffers;
using System.Net;
using System.Text.Json;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Audit;

/// <summary>
/// Tells who did what, and who failed to: lines of JSON in a file, or entries of the operator's log. The same event is one line a minute with the number of
/// times, so that a program that tries again and again drowns nobody else. Any thread tells; its own loop, which may wait for the disk, writes.
/// </summary>
internal sealed class AuditLog
{
    /// <summary>Different events that are told within <see cref="AgainMs"/>; of those beyond only the number is.</summary>
    public const int EventsMax = 1000;

    /// <summary>How long after a line the same event is only counted.</summary>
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

    /// <summary>An audit that has told nothing.</summary>
    /// <param name="settings">What is told, and where.</param>
    /// <param name="disk">Has the file.</param>
    /// <param name="log">For entries where there is no file, and where that cannot be written.</param>
    /// <param name="loop">Of its own; its turns may block.</param>
    public AuditLog(AuditSettings settings, IDisk disk, OperatorLog log, Loop loop)
    {
        (_settings, _disk, _log, _loop) = (settings, disk, log, loop);
        _timer = new LoopTimer(loop, Repeat);
        if (settings.File is not null)
        {
            // Who has named a wrong place learns it now, and not by the first event that is lost.
            loop.Post(new ActionTask(() => Append([])));
        }
    }

    /// <summary>Requests, or parts of them, that were denied so far.</summary>
    public long DeniedCount => Volatile.Read(ref _denied);

    /// <summary>Those that would have been denied so far, if the rules were in force.</summary>
    public long WouldBeDeniedCount => Volatile.Read(ref _wouldBeDenied);

    /// <summary>Log-ins that failed so far.</summary>
    public long FailedLoginCount => Volatile.Read(ref _failedLogins);

    /// <summary>Somebody has asked for something, and the rules have been asked whether he may.</summary>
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

    /// <summary>Somebody could not prove who he is.</summary>
    /// <param name="claimedName">Who he said that he is, as it came; null where he has not said it.</param>
    /// <param name="address">Where he connects from.</param>
    /// <param name="mechanism">How he tried: SCRAM-SHA-512, TLS and the like.</param>
    /// <param name="reason">Why it failed, without anything secret.</param>
    public void LoginFailed(string? claimedName, IPAddress address, string mechanism, string reason)
    {
        Interlocked.Increment(ref _failedLogins);
        if (_settings.TellsDenied)
        {
            Tell(new AuditEvent("login failed", claimedName ?? "", Caller.TextOf(address), mechanism, reason, null, null));
        }
    }

    /// <summary>Tells what was only counted as yet; then <paramref name="ended"/> runs. Nothing is told after that.</summary>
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

    // What came again since its line has one more, and is counted on; the rest begins anew.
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
            _log.Warn(Source, $"{untold} more events of other kinds were not told: at most {EventsMax} are in a minute");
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
            // Opened each time: whoever rotates logs moves the file away.
            using var file = _disk.Open(_settings.File!, FileOpen.OpenOrCreate);
            file.Write(lines, file.Length);
            _hasFailed = false;
        }
        catch (IOException fault)
        {
            if (!_hasFailed)
            {
                _hasFailed = true;
                _log.Error(Source, $"{AuditSettings.FileKey}: nothing can be written to {_settings.File}, and events are lost", fault);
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
