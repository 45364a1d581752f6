using System.Diagnostics;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Visitors;

/// <summary>Something that a page reads from the cluster.</summary>
/// <param name="Name">The name in messages, such as <c>the users</c>. It also identifies the result in the visitor's cache.</param>
/// <param name="Permission">The operation and the resource that the read needs.</param>
/// <param name="MaxAgeSeconds">How long the result may be reused.</param>
internal readonly record struct Subject(string Name, string Permission, int MaxAgeSeconds = 0);

/// <summary>One request of a visitor: its parameters, its time limit, and what it could not read. Its reads may run concurrently.</summary>
internal sealed class Visit(HttpContext http, string path, IFormCollection? form, Visitor visitor, ConsoleOptions options) : IDisposable
{
    private readonly CancellationTokenSource _cancellation = CancellationTokenSource.CreateLinkedTokenSource(
        http.RequestAborted,
        visitor.Ended
    );
    private readonly long _startTimestamp = Stopwatch.GetTimestamp();
    private readonly SortedSet<string> _late = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Notice> _problems = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    public HttpContext Http => http;

    /// <summary>The fields of a POST request; otherwise null.</summary>
    public IFormCollection? Form => form;

    public Visitor Visitor => visitor;

    public ConsoleOptions Options => options;

    /// <inheritdoc cref="Visitor.Admin"/>
    public Admin Admin => visitor.Admin;

    /// <summary>Cancelled when the browser leaves, or the visitor signs out.</summary>
    public CancellationToken CancellationToken => _cancellation.Token;

    /// <summary>The time that a read may still take. A read that depends on a late one still gets a short time.</summary>
    public TimeSpan RemainingTime =>
        TimeSpan.FromTicks(
            Math.Max((options.PageTimeout - Stopwatch.GetElapsedTime(_startTimestamp)).Ticks, options.PageTimeout.Ticks / 10)
        );

    /// <summary>The time for a read that returns partial results at its timeout. They must arrive while the page still waits.</summary>
    public TimeSpan PartialTime => RemainingTime * 0.75;

    /// <summary>Whether a read is still in progress, so that the page should refresh soon.</summary>
    public bool IsWaiting => _late.Count > 0;

    /// <summary>Whether the cluster has denied a read.</summary>
    public bool WasDenied { get; set; }

    /// <summary>The notices about what is missing from the page.</summary>
    public IEnumerable<Notice> Problems =>
        !IsWaiting
            ? _problems.Values
            : _problems.Values.Prepend(
                new Notice(Tone.Pending, "Waiting for the cluster", $"It has not returned {Figures.List(_late)} yet. This page retries.")
            );

    /// <summary>Returns a form field or else a query parameter, or null if it is missing or empty.</summary>
    public string? Get(string name) =>
        (form?.TryGetValue(name, out var field) == true ? field : http.Request.Query[name]) is [{ Length: > 0 } value, ..] ? value : null;

    public bool Has(string name) => Get(name) is not null;

    /// <exception cref="ArgumentException">The parameter is missing.</exception>
    public string Require(string name) => Get(name) ?? throw new ArgumentException($"The {name} is missing.");

    /// <exception cref="ArgumentException">The parameter is not a whole number in the range.</exception>
    public long? GetNumber(string name, long min = 0, long max = int.MaxValue) =>
        Get(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max ? number
        : throw new ArgumentException(
            $"The {name} must be a whole number from {Figures.Count(min)} to {Figures.Count(max)}, not '{text}'."
        );

    /// <exception cref="ArgumentException">The parameter is missing, or not a number from 0 to <see cref="int.MaxValue"/>.</exception>
    public int RequireNumber(string name) => (int?)GetNumber(name) ?? throw new ArgumentException($"The {name} is missing.");

    /// <summary>Returns the URL of this page with other parameters. A value of null removes a parameter.</summary>
    public string Link(params (string Name, object? Value)[] changes) => LinkTo(path, changes);

    /// <summary>Returns the URL of another page, with the parameters of this one and some changes.</summary>
    public string LinkTo(string page, params (string Name, object? Value)[] changes) =>
        Links.To(
            page,
            [
                .. http
                    .Request.Query.Where(each => each.Key != ChangeOutcomes.Parameter && !changes.Any(change => change.Name == each.Key))
                    .Select(each => (each.Key, (object?)each.Value[0])),
                .. changes,
            ]
        );

    /// <summary>Formats a command for this cluster.</summary>
    public string Format(ShellCommand command) => command.Format(options.ConnectionArguments);

    /// <summary>Adds a notice to the page, once.</summary>
    public void Report(Notice notice)
    {
        lock (_lock)
        {
            _problems[notice.Title + notice.Text] = notice;
        }
    }

    /// <summary>Reads something that the page can do without. Returns null, and adds a notice, if the read fails or is late.</summary>
    public async Task<T?> ReadAsync<T>(Subject subject, Func<CancellationToken, Task<T>> read)
        where T : class
    {
        try
        {
            return await GetCachedAsync(subject, read);
        }
        catch (TimeoutException)
        {
            lock (_lock)
            {
                _late.Add(subject.Name);
            }
        }
        catch (BarnabasException error)
        {
            var failure = Explain(error, subject.Permission);
            Report(
                new Notice(
                    failure.Status == StatusCodes.Status403Forbidden ? Tone.Neutral : Tone.Warning,
                    $"Cannot show {subject.Name}",
                    failure.Message
                )
            );
        }

        return null;
    }

    /// <summary>Reads something that the page needs.</summary>
    /// <exception cref="PageException">The read fails or is late.</exception>
    public async Task<T> RequireAsync<T>(Subject subject, Func<CancellationToken, Task<T>> read)
        where T : class
    {
        try
        {
            return await GetCachedAsync(subject, read);
        }
        catch (TimeoutException)
        {
            throw new PageException(StatusCodes.Status504GatewayTimeout, $"The cluster has not returned {subject.Name} yet.");
        }
        catch (BarnabasException error)
        {
            var failure = Explain(error, subject.Permission);
            throw failure.Status != StatusCodes.Status404NotFound
                ? failure
                : new PageException(failure.Status, $"The cluster does not have {subject.Name}. It may have been deleted.");
        }
    }

    /// <summary>Translates a failure for the visitor, and ends a sign-in whose credentials the cluster has rejected.</summary>
    /// <param name="error">The failure.</param>
    /// <param name="permission">The operation and the resource, because a broker names neither when it denies a request.</param>
    public PageException Explain(Exception error, string? permission = null)
    {
        switch ((error as BarnabasException)?.Error)
        {
            case null:
                return error as PageException ?? new(StatusCodes.Status400BadRequest, error.Message);
            case ErrorCode.SaslAuthenticationFailed:
                visitor.MarkRejected();
                return new(
                    StatusCodes.Status401Unauthorized,
                    $"The cluster rejects the credentials of {visitor.Principal}: {error.Message}"
                );
            case ErrorCode.TopicAuthorizationFailed
            or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.TransactionalIdAuthorizationFailed:
                WasDenied = true;
                return new(
                    StatusCodes.Status403Forbidden,
                    permission is null
                        ? $"{visitor.Principal} is not authorized: {error.Message}"
                        : $"{visitor.Principal} needs {permission}."
                );
            case ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.GroupIdNotFound or ErrorCode.ResourceNotFound:
                return new(StatusCodes.Status404NotFound, error.Message);
            case { } code:
                return new(
                    code.IsRetriable() ? StatusCodes.Status504GatewayTimeout : StatusCodes.Status422UnprocessableEntity,
                    error.Message
                );
        }
    }

    public void Dispose() => _cancellation.Dispose();

    // A change is planned from the current state, and waits as long as the cluster needs.
    private Task<T> GetCachedAsync<T>(Subject subject, Func<CancellationToken, Task<T>> read)
        where T : class =>
        form is not null
            ? read(CancellationToken)
            : visitor.Cache.GetAsync(
                subject.Name,
                TimeSpan.FromSeconds(subject.MaxAgeSeconds),
                () => read(visitor.Ended),
                RemainingTime,
                CancellationToken
            );
}
