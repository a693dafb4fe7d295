using System.CommandLine;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>The options that carry a causal session from one command to the next.</summary>
internal sealed class SessionOptions
{
    private const int MaxFileBytes = 64 * 1024;
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(30);

    private readonly Option<string?> _token = new("--token") { Description = "Continue the causal session that printed this token." };
    private readonly Option<string?> _file = new("--session") { Description = "Keep the causal session's token in this file, which is created if it is missing." };

    public void AddTo(Command command)
    {
        command.Add(_token);
        command.Add(_file);
    }

    /// <returns>Null if the command is in no session.</returns>
    /// <exception cref="FormatException">A token is malformed.</exception>
    public CausalSession? Open(ParseResult parsed, string? level)
    {
        (string? text, string? file) = (parsed.GetValue(_token), parsed.GetValue(_file));
        if (text is null && file is null)
        {
            return level == "causal" ? new CausalSession() : null;
        }

        if (level == "follower")
        {
            throw new ArgumentException("a follower read does not wait for a session's token; use --level causal");
        }

        CausalToken token = text is null ? CausalToken.Empty : CausalToken.Parse(text);
        using FileStream? stream = file is null ? null : OpenLocked(file);
        return new CausalSession(stream is null ? token : token.Merge(Read(stream)));
    }

    /// <summary>Stores the token in the session's file or, without one, prints it.</summary>
    /// <param name="output">Null if the command prints the token itself.</param>
    public void Close(ParseResult parsed, CausalSession? session, TextWriter? output)
    {
        if (session is not null && parsed.GetValue(_file) is { } file)
        {
            // Overwritten in place and never emptied: a torn token is refused, whereas an empty file would start a new session.
            using FileStream stream = OpenLocked(file);
            byte[] text = Encoding.ASCII.GetBytes($"{session.Token.Merge(Read(stream))}\n");
            if (stream.CanSeek)
            {
                stream.Position = 0;
            }

            stream.Write(text);
            if (stream.CanSeek && stream.Length > text.Length)
            {
                stream.SetLength(text.Length);
            }
        }
        else if (session is not null)
        {
            output?.WriteLine($"token {session.Token}");
        }
    }

    // Opened for writing, so that a bad path fails before the command has any effect.
    private static FileStream OpenLocked(string file)
    {
        FileStream? stream = null;
        SpinWait.SpinUntil(() => (stream = TryOpenLocked(file)) is not null, LockTimeout);
        return stream ?? throw new IOException($"Another command has held the session file '{file}' for {LockTimeout.TotalSeconds:N0} s.");
    }

    private static FileStream? TryOpenLocked(string file)
    {
        try
        {
            return FileLock.Hold(File.Open(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
        }
        catch (IOException failure) when (FileLock.IsHeldElsewhere(failure))
        {
            return null;
        }
    }

    private static CausalToken Read(FileStream file)
    {
        using var reader = new StreamReader(file, leaveOpen: true);
        char[] buffer = new char[MaxFileBytes];
        string text = new string(buffer, 0, reader.ReadBlock(buffer)).Trim();
        return text.Length == 0 ? CausalToken.Empty
            : CausalToken.TryParse(text, out CausalToken? token, out string? reason) ? token
            : throw new FormatException($"{file.Name}: {reason}");
    }
}
