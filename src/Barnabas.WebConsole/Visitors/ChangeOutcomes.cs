using System.Security.Cryptography;
using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Visitors;

/// <summary>
/// Keeps the messages of a visitor's latest changes for the pages that follow them. The URL has only an ID, so that a link cannot forge a
/// message or a command. Thread-safe.
/// </summary>
internal sealed class ChangeOutcomes
{
    /// <summary>The query parameter that has the ID.</summary>
    public const string Parameter = "done";

    private const int MaxCount = 16;

    private readonly OrderedDictionary<string, Notice> _notices = [];

    public string Add(Notice notice)
    {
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
        lock (_notices)
        {
            return id is null ? null : _notices.GetValueOrDefault(id);
        }
    }
}
