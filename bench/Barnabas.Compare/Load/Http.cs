using System.Globalization;

namespace Barnabas.Compare.Load;

/// <summary>Sends HTTP requests to processes of the benchmark. Thread-safe.</summary>
internal static class Http
{
    private static readonly HttpClient Client = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>Returns the body of a successful response from a loopback port. The default method is GET.</summary>
    public static string Send(int port, string path, HttpMethod? method = null, StringContent? body = null)
    {
        using var request = new HttpRequestMessage(method ?? HttpMethod.Get, $"http://127.0.0.1:{port}/{path}") { Content = body };
        using var response = Client.Send(request);
        using var reader = new StreamReader(response.EnsureSuccessStatusCode().Content.ReadAsStream());
        return reader.ReadToEnd();
    }

    /// <summary>Returns the value of a metric without labels.</summary>
    public static double ReadMetric(int port, string name)
    {
        var line = Array.Find(Send(port, "metrics").Split('\n'), line => line.StartsWith($"{name} ", StringComparison.Ordinal));
        return line is null
            ? throw new NotSupportedException($"this version of Barnabas lacks the metric {name}.")
            : double.Parse(line[name.Length..], CultureInfo.InvariantCulture);
    }
}
