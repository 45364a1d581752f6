using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Barnabas.Broker.Logging;

/// <summary>The severity of a log entry.</summary>
public enum LogLevel
{
    Debug,
    Info,
    Warn,
    Error,
}

/// <summary>
/// The broker's log: text on a terminal, and JSON lines elsewhere. Thread-safe; lines are never interleaved. It is for events that an
/// operator acts on, not for individual requests, so an idle, healthy broker logs nothing.
/// </summary>
public sealed class OperatorLog
{
    /// <summary>The options for JSON lines. People read them too, so only the characters that JSON requires are escaped.</summary>
    internal static readonly JsonWriterOptions JsonLine = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly Lock _lock;
    private readonly Stream _output;
    private readonly TimeProvider _time;
    private readonly bool _isJson;
    private readonly LogLevel _minLevel;
    private readonly int _node;

    /// <summary>Creates a log that writes entries of level <paramref name="minLevel"/> or higher to <paramref name="output"/>.</summary>
    public OperatorLog(Stream output, bool isJson, LogLevel minLevel, TimeProvider? time = null)
    {
        _lock = new Lock();
        _output = output;
        _isJson = isJson;
        _minLevel = minLevel;
        _time = time ?? TimeProvider.System;
    }

    private OperatorLog(OperatorLog parent, int node)
    {
        _lock = parent._lock;
        _output = parent._output;
        _isJson = parent._isJson;
        _minLevel = parent._minLevel;
        _time = parent._time;
        _node = node;
    }

    /// <summary>A log that writes nothing.</summary>
    public static OperatorLog None { get; } = new(Stream.Null, isJson: false, (LogLevel)int.MaxValue);

    /// <summary>Whether the log writes JSON lines instead of text.</summary>
    public bool IsJson => _isJson;

    /// <summary>Returns whether a level is enabled, so that callers can skip building an expensive message.</summary>
    public bool IsEnabled(LogLevel level) => level >= _minLevel;

    /// <summary>Returns a log that shares this log's output and adds a node ID to each line.</summary>
    public OperatorLog ForNode(int node) => new(this, node);

    /// <summary>Writes an entry that another log produced, with its exception already formatted.</summary>
    public void Forward(LogLevel level, string source, string message, string? exception) => Write(level, source, message, exception, null);

    /// <summary>Logs a diagnostic detail.</summary>
    public void Debug(string source, string message, Exception? exception = null) =>
        Write(LogLevel.Debug, source, message, FormatException(exception), null);

    /// <summary>Logs an infrequent, normal event.</summary>
    public void Info(string source, string message) => Write(LogLevel.Info, source, message, null, null);

    /// <summary>Logs a problem from which the broker recovers automatically.</summary>
    public void Warn(string source, string message, Exception? exception = null) =>
        Write(LogLevel.Warn, source, message, FormatException(exception), null);

    /// <summary>Logs a problem that requires operator action.</summary>
    public void Error(string source, string message, Exception? exception = null) =>
        Write(LogLevel.Error, source, message, FormatException(exception), null);

    /// <summary>Logs an event with additional fields, which appear only in JSON lines.</summary>
    public void Info(string source, string message, Action<Utf8JsonWriter> fields) => Write(LogLevel.Info, source, message, null, fields);

    /// <summary>Writes unformatted text. Does nothing if the log is in JSON format.</summary>
    public void WritePlain(string text)
    {
        if (!_isJson && IsEnabled(LogLevel.Info))
        {
            WriteLine(Encoding.UTF8.GetBytes(text));
        }
    }

    // The stack trace is included only at debug level.
    private string? FormatException(Exception? exception) =>
        exception is null ? null
        : IsEnabled(LogLevel.Debug) ? exception.ToString()
        : $"{exception.GetType().Name}: {exception.Message}";

    private void Write(LogLevel level, string source, string message, string? detail, Action<Utf8JsonWriter>? fields)
    {
        if (level < _minLevel)
        {
            return;
        }

        var now = _time.GetUtcNow();
        if (!_isJson)
        {
            var clock = now.ToLocalTime().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
            var line = $"{clock} {GetLevelName(level), -5} {(_node > 0 ? $"node {_node}, " : "")}{source}: {message}";
            WriteLine(Encoding.UTF8.GetBytes(detail is null ? line + "\n" : $"{line}: {detail}\n"));
            return;
        }

        var buffer = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(buffer, JsonLine))
        {
            json.WriteStartObject();
            json.WriteString("time", now.UtcDateTime);
            json.WriteString("level", GetLevelName(level));
            if (_node > 0)
            {
                json.WriteNumber("node", _node);
            }

            json.WriteString("source", source);
            json.WriteString("message", message);
            if (detail is not null)
            {
                json.WriteString("fault", detail);
            }

            fields?.Invoke(json);
            json.WriteEndObject();
        }

        buffer.Write("\n"u8);
        WriteLine(buffer.WrittenSpan);
    }

    private static string GetLevelName(LogLevel level) =>
        level switch
        {
            LogLevel.Debug => "debug",
            LogLevel.Info => "info",
            LogLevel.Warn => "warn",
            _ => "error",
        };

    private void WriteLine(ReadOnlySpan<byte> line)
    {
        lock (_lock)
        {
            try
            {
                _output.Write(line);
                _output.Flush();
            }
            catch (IOException)
            {
                // The reader of the log has closed it. The broker keeps running.
            }
        }
    }
}
