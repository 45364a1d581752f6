using System.Security.Cryptography;
using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Visitors;

/// <summary>
/// Keeps the messages of a visitor's latest changes for the pages that follow them. The URL has only an ID, so that a link cannot forge a
/// message or a command. With a <see cref="SessionKey"/>, the ID is the sealed message, because another console may serve the next page.
/// Thread-safe.
/// </summary>
internal sealed class ChangeOutcomes(ConsoleOptions options, string principal)
{
    /// <summary>The query parameter that has the ID.</summary>
    public const string Parameter = "done";

    private const int MaxCount = 16,
        MaxSealedLength = 400;

    private readonly OrderedDictionary<string, Notice> _notices = [];

    private string Purpose => $"outcome {principal}";

    public string Add(Notice notice)
    {
        if (options.SessionKey is { } key)
        {
            // Proxies limit the length of a URL, and a part of a command would mislead.
            var command = notice.Command is { Length: <= MaxSealedLength } whole ? whole : "";
            var expiry = options.Time.GetUtcNow() + VisitorStore.MaxIdleTime;
            return key.Seal(Purpose, expiry, $"{notice.Tone}", Shorten(notice.Title), Shorten(notice.Text ?? ""), command);
        }

        var id = RandomNumberGenerator.GetHexString(16, lowercase: true);
        lock (_notices)
        {
            _notices[id] = notice;
            if (_notices.Count > MaxCount)
            {
                _notices.RemoveAt(0);
            }
        }

        return id;
    }

    public Notice? Find(string? id)
    {
        if (options.SessionKey?.Open(Purpose, options.Time.GetUtcNow(), id) is [var tone, var title, var text, var command])
        {
            return new(Enum.Parse<Tone>(tone), title, text is "" ? null : text) { Command = command is "" ? null : command };
        }

        lock (_notices)
        {
            return id is null ? null : _notices.GetValueOrDefault(id);
        }
    }

    private static string Shorten(string text) => text.Length <= MaxSealedLength ? text : $"{text[..MaxSealedLength]}…";
}
