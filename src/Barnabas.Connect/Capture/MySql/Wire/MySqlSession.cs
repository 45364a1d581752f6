using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Connect.Capture.Config;
using Barnabas.Protocol;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>
/// An authenticated connection to MySQL or MariaDB, with the character set utf8mb4. Every call blocks. A call throws
/// <see cref="MySqlServerException"/> for the server's errors, <see cref="IOException"/> if the connection fails or times out, and
/// <see cref="OperationCanceledException"/> after cancellation. Owned by one thread at a time; any thread may dispose it.
/// </summary>
internal sealed class MySqlSession : IDisposable
{
    /// <summary>The highest <c>max_allowed_packet</c> of both servers, plus the header of a binlog event.</summary>
    public const int MaxPacketBytes = (1 << 30) + (64 * 1024);

    private const byte QueryCommand = 3,
        Utf8Mb4GeneralCi = 45;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly MySqlSessionOptions _options;
    private readonly CancellationToken _cancellationToken;
    private readonly CancellationTokenRegistration _registration;
    private readonly PacketChannel _channel;
    private readonly Greeting _greeting;
    private ResultReader? _result;
    private TimeSpan _timeout;

    private MySqlSession(MySqlSessionOptions options, CancellationToken cancellationToken)
    {
        _options = options;
        _cancellationToken = cancellationToken;
        _timeout = options.ConnectTimeout;
        _registration = cancellationToken.Register(Close);
        try
        {
            CryptoLibrary.Check("authentication to MySQL needs");
            var tls = CreateTlsOptions(options);
            Connect();
            _channel = new PacketChannel(new NetworkStream(_socket));
            _greeting = ReadGreeting();
            Authenticate(tls);
            _channel.MaxPacketBytes = MaxPacketBytes;
            ReadTimeout = options.ReadTimeout;
        }
        catch (Exception error)
        {
            Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            if (IsConnectionFailure(error))
            {
                throw Fail(error);
            }

            throw;
        }
    }

    /// <summary>The server's version as it reports it, such as <c>10.11.19-MariaDB-log</c>.</summary>
    public string VersionText => _greeting.VersionText;

    /// <summary>The numbers at the start of <see cref="VersionText"/>, or 0.0 if it has none.</summary>
    public Version Version =>
        Version.TryParse(string.Concat(VersionText.TakeWhile(next => next == '.' || char.IsAsciiDigit(next))), out var version)
            ? version
            : new Version();

    /// <summary>Whether the server is MariaDB, which clears the first capability bit even if its version text is customized.</summary>
    public bool IsMariaDb =>
        !_greeting.Capabilities.HasFlag(Capabilities.LongPassword) || VersionText.Contains("MariaDB", StringComparison.OrdinalIgnoreCase);

    public uint ConnectionId => _greeting.ConnectionId;

    /// <summary>How long a read or write may wait for the network before the session fails.</summary>
    public TimeSpan ReadTimeout
    {
        get => _timeout;
        set
        {
            _timeout = value;
            try
            {
                _socket.ReceiveTimeout = _socket.SendTimeout = (int)Math.Min(value.TotalMilliseconds, int.MaxValue);
            }
            catch (Exception error) when (IsConnectionFailure(error))
            {
                throw Fail(error);
            }
        }
    }

    /// <summary>Whether <see cref="ReadPacket"/> would return without waiting for the network.</summary>
    public bool HasPacket => _channel.HasPacket;

    /// <summary>Connects and authenticates. Cancellation closes the session, also after this method has returned.</summary>
    /// <exception cref="MySqlSetupException">The TLS settings or the account's plug-in do not fit the server.</exception>
    public static MySqlSession Open(MySqlSessionOptions options, CancellationToken cancellationToken) => new(options, cancellationToken);

    /// <summary>Runs one statement, and discards its rows.</summary>
    public void Execute(string sql)
    {
        using var result = Read(sql);
        while (result.Next()) { }
    }

    /// <summary>Runs one statement, and returns all its rows as text. Use <see cref="Read"/> for a result of unknown size.</summary>
    public List<string?[]> Query(string sql)
    {
        using var result = Read(sql);
        var rows = new List<string?[]>();
        while (result.Next())
        {
            rows.Add([.. Enumerable.Range(0, result.ColumnNames.Count).Select(result.GetString)]);
        }

        return rows;
    }

    /// <summary>Runs one statement, and returns the first value of its first row, or null if it has no row.</summary>
    public string? QueryValue(string sql) => Query(sql) is [var row, ..] ? row[0] : null;

    /// <summary>Runs one statement, and returns a reader that streams its rows.</summary>
    public ResultReader Read(string sql)
    {
        SendCommand([QueryCommand, .. Encoding.UTF8.GetBytes(sql)]);
        return _result = new ResultReader(this);
    }

    /// <summary>Sends a command, whose first byte is its code.</summary>
    public void SendCommand(ReadOnlySpan<byte> command)
    {
        if (_result is { IsComplete: false } && _socket.Connected)
        {
            throw new InvalidOperationException("the previous result of the session has unread rows");
        }

        try
        {
            _channel.WriteCommand(command);
        }
        catch (Exception error) when (IsConnectionFailure(error))
        {
            throw Fail(error);
        }
    }

    /// <summary>Returns the next packet of a response, which is valid until the next call. Throws if it is an error packet.</summary>
    public ReadOnlyMemory<byte> ReadPacket()
    {
        _cancellationToken.ThrowIfCancellationRequested();
        try
        {
            var packet = _channel.Read();
            return packet.Span is [0xFF, ..] ? throw MySqlServerException.Parse(packet.Span) : packet;
        }
        catch (Exception error) when (IsConnectionFailure(error))
        {
            throw Fail(error);
        }
    }

    /// <summary>Closes the session, whose place in the protocol is now unknown, and returns the exception to throw.</summary>
    public Exception Fail(Exception error)
    {
        Dispose();
        var cause = error.InnerException as SocketException ?? error;
        return _cancellationToken.IsCancellationRequested
            ? new OperationCanceledException(_cancellationToken)
            : new IOException(
                cause switch
                {
                    OperationCanceledException or SocketException { SocketErrorCode: SocketError.TimedOut or SocketError.WouldBlock } =>
                        $"{_options.Address} did not respond within {_timeout.TotalSeconds} s",
                    InvalidDataException => $"{_options.Address} sent an invalid response: {cause.Message}",
                    ObjectDisposedException => $"the connection to {_options.Address} is closed",
                    _ => $"the connection to {_options.Address} failed: {cause.Message}",
                },
                error
            );
    }

    public void Dispose()
    {
        _registration.Unregister();
        Close();
    }

    private static bool IsConnectionFailure(Exception error) =>
        error is IOException or SocketException or ObjectDisposedException or InvalidDataException or OperationCanceledException;

    private static SslClientAuthenticationOptions? CreateTlsOptions(MySqlSessionOptions options)
    {
        var security = new ClientSecurity
        {
            UseTls = options.Tls != SourceTls.Off,
            CaFile = options.CaFile,
            VerifyCertificate = options.Tls != SourceTls.Require,
            VerifyHostName = options.Tls == SourceTls.VerifyFull,
        };
        try
        {
            return security.ToTls()?.Invoke(options.Host);
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw new MySqlSetupException($"cannot load source.tls.ca: {error.Message}", error);
        }
    }

    private void Close()
    {
        _socket.Dispose();
        _channel?.Stream.Dispose();
    }

    private void Connect()
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(_cancellationToken);
        deadline.CancelAfter(_options.ConnectTimeout);
        _socket.ConnectAsync(_options.Host, _options.Port, deadline.Token).AsTask().GetAwaiter().GetResult();
        _socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        ReadTimeout = _options.ConnectTimeout;
    }

    private Greeting ReadGreeting()
    {
        try
        {
            var packet = _channel.Read().Span;
            return packet is [0xFF, ..] ? throw MySqlServerException.Parse(packet) : Greeting.Parse(packet);
        }
        catch (InvalidDataException error)
        {
            throw new MySqlSetupException(
                $"{_options.Address} is not a supported MySQL or MariaDB server: {error.Message}; check the host and port in source",
                error
            );
        }
    }

    private void Authenticate(SslClientAuthenticationOptions? tls)
    {
        var capabilities = Capabilities.Required | Capabilities.LongPassword | Capabilities.LongColumnFlags | Capabilities.Transactions;
        Span<byte> header = stackalloc byte[32];
        BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)(tls is null ? capabilities : capabilities | Capabilities.Tls));
        BinaryPrimitives.WriteInt32LittleEndian(header[4..], 1 << 30);
        header[8] = Utf8Mb4GeneralCi;
        if (tls is not null)
        {
            StartTls(tls, header);
        }

        var isLoopback =
            _socket.RemoteEndPoint is IPEndPoint { Address: var address }
            && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
        new PasswordExchange(_channel, _options, tls is not null, isLoopback || _options.AllowPublicKeyRetrieval).Run(_greeting, header);
    }

    private void StartTls(SslClientAuthenticationOptions tls, ReadOnlySpan<byte> request)
    {
        if (!_greeting.Capabilities.HasFlag(Capabilities.Tls))
        {
            throw new MySqlSetupException(
                $"{_options.Address} does not offer TLS; set ssl_cert and ssl_key on the server, or set source.tls=off to send "
                    + "the data unencrypted"
            );
        }

        // Bytes that arrived before the TLS handshake would later be taken for authenticated packets.
        if (!_channel.Buffered.IsEmpty)
        {
            throw new InvalidDataException("unencrypted bytes follow the greeting");
        }

        _channel.Write(request);
        var secure = new SslStream(_channel.Stream);
        _channel.Stream = secure;
        var diagnostics = new CertificateDiagnostics(tls, "server", "source.tls.ca");
        try
        {
            secure.AuthenticateAsClient(tls);
        }
        catch (AuthenticationException error)
        {
            var explained = diagnostics.Explain(error);
            var reason = explained == error ? error.GetBaseException().Message : explained.Message;
            throw new MySqlSetupException($"the TLS handshake with {_options.Address} failed: {reason}", error);
        }
    }
}
