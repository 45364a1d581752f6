using System.IO.Hashing;

namespace Barnabas.WebConsole.Hosting;

/// <summary>Serves the style sheet, the scripts and the icons from the assembly's resources. Stateless.</summary>
internal static class StaticAssets
{
    private static readonly Dictionary<string, (byte[] Bytes, string Tag)> Files = typeof(StaticAssets)
        .Assembly.GetManifestResourceNames()
        .ToDictionary(name => name, Read);

    public static bool Contains(string name) => Files.ContainsKey(name);

    public static async Task SendAsync(HttpContext http, string name)
    {
        var (bytes, tag) = Files[name];
        http.Response.Headers.CacheControl = "no-cache";
        http.Response.Headers.ETag = tag;
        if (http.Request.Headers.IfNoneMatch == tag)
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        http.Response.ContentType = Path.GetExtension(name) switch
        {
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            _ => "image/svg+xml",
        };
        await http.Response.Body.WriteAsync(bytes);
    }

    private static (byte[] Bytes, string Tag) Read(string name)
    {
        using var stream = typeof(StaticAssets).Assembly.GetManifestResourceStream(name)!;
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return (bytes, $"\"{XxHash64.HashToUInt64(bytes):x}\"");
    }
}
