namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>The keys of a key file. The first encrypts, and all decrypt. See docs/operations/backup-encryption.md.</summary>
internal sealed class BackupKeys
{
    public const string Variable = "ACTORPHYSICS_BACKUP_KEY_FILE";

    private readonly string? _file;
    private readonly List<BackupKey> _keys;

    private BackupKeys(string? file, List<BackupKey> keys)
    {
        _file = file;
        _keys = keys;
        Current = keys.FirstOrDefault();
    }

    public static BackupKeys None { get; } = new(file: null, []);

    /// <summary>Null if backups are not encrypted.</summary>
    public BackupKey? Current { get; private init; }

    /// <summary>The file that a setting names, or else the environment; null if neither does.</summary>
    public static string? FileOf(string? setting) =>
        Array.Find([setting, Environment.GetEnvironmentVariable(Variable)], file => !string.IsNullOrWhiteSpace(file));

    /// <param name="file">Null for the one that the environment names, if it does.</param>
    /// <exception cref="ArgumentException">The file is unreadable or malformed. The message repeats none of its content.</exception>
    public static BackupKeys Load(string? file = null)
    {
        file = FileOf(file);
        if (file is null)
        {
            return None;
        }

        List<BackupKey> keys = [];
        foreach ((int index, string line) in ReadLines(file).Index())
        {
            if (line.Split('#')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is [_, ..] words)
            {
                keys.Add(Parse(words) ?? throw new ArgumentException(
                    $"Line {index + 1} of the backup's key file '{file}' must have a name of up to {BackupKey.MaxNameLength} letters, digits, "
                    + $"'-', '_' and '.', then a space, and then {BackupKey.SecretBytes} random bytes in Base64."));
            }
        }

        return keys.Count > 0 ? new BackupKeys(file, keys) : throw new ArgumentException($"The backup's key file '{file}' has no key.");
    }

    /// <summary>The same keys, of which this one encrypts. None does if there is no such key.</summary>
    public BackupKeys EncryptingWith(ulong fingerprint) => new(_file, _keys) { Current = _keys.Find(key => key.Fingerprint == fingerprint) };

    /// <param name="subject">What needs the key, as the start of a sentence.</param>
    /// <exception cref="MissingKeyException">There is no such key.</exception>
    public BackupKey Require(string name, ulong fingerprint, string subject)
    {
        if (_keys.Find(key => key.Fingerprint == fingerprint) is { } found)
        {
            return found;
        }

        string needed = $"{subject} is encrypted with the key {BackupKey.Describe(name, fingerprint)}";
        if (_file is null)
        {
            throw new MissingKeyException($"{needed}. Set {Variable} to a file that has it.");
        }

        throw new MissingKeyException(_keys.Exists(key => key.Name == name)
            ? $"{needed}, and '{_file}' has a different key of that name."
            : $"{needed}, and '{_file}' has only {string.Join(", ", _keys)}.");
    }

    private static string[] ReadLines(string file)
    {
        try
        {
            return File.ReadAllLines(file);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // Each key ends with this character, and must not reach a log.
            throw new ArgumentException(file.Contains('=', StringComparison.Ordinal)
                ? $"The backup's key file cannot be read. {Variable} and archive.key-file take the path of a file, and not a key."
                : $"The backup's key file cannot be read: {fault.Message}");
        }
    }

    private static BackupKey? Parse(string[] words)
    {
        byte[] secret = new byte[BackupKey.SecretBytes];
        return words is [string name, string encoded] && BackupKey.IsName(name)
            && Convert.TryFromBase64String(encoded, secret, out int length) && length == secret.Length
            ? new BackupKey(name, secret)
            : null;
    }
}
