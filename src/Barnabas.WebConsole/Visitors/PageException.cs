using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Visitors;

/// <summary>A request cannot be served. The message is written for the visitor.</summary>
internal sealed class PageException(int status, string message) : Exception(message)
{
    /// <summary>The HTTP status code.</summary>
    public int Status => status;

    /// <summary>Returns the page that replaces the requested one. It retries if the cluster is the cause.</summary>
    public Page ToPage()
    {
        var (title, icon) = status switch
        {
            StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden => ("Not authorized", "security"),
            StatusCodes.Status404NotFound => ("Not found", "search"),
            >= StatusCodes.Status500InternalServerError => ("The cluster is unavailable", "cluster"),
            _ => ("Invalid request", "warning"),
        };
        return new Page(title, [new EmptyState(icon, Message)])
        {
            Status = status,
            RefreshSeconds = status >= StatusCodes.Status500InternalServerError ? 2 : 0,
        };
    }
}
