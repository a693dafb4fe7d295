using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>Makes all kinds of store behave alike: valid names in order, a time limit for each call, and errors that say what failed.</summary>
internal sealed class GuardedArchiveStore(IArchiveStore store, TimeProvider clock) : IArchiveStore
{
    private const int SlowestBytesPerSecond = 128 * 1024;
    private const int LargestObjectBytes = 16 * 1024 * 1024;

    private static readonly TimeSpan RequestLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ListLimit = TimeSpan.FromMinutes(10);

    public string Location => store.Location;

    public Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        RequireName(name);
        return RunAsync($"write '{name}' to", LimitFor(content.Length), token => store.TryCreateAsync(name, content, token), cancellation);
    }

    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellation)
    {
        RequireName(name);
        return RunAsync($"read '{name}' from", LimitFor(LargestObjectBytes), token => store.ReadAsync(name, token), cancellation);
    }

    /// <summary>Leaves out what cannot be an object of ours, such as probes and the markers that a console makes for folders.</summary>
    public async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation)
    {
        if (folder.Length > 0 && !(folder.EndsWith('/') && IsName(folder[..^1])))
        {
            throw new ArgumentException($"'{folder}' is not a folder of an archive.", nameof(folder));
        }

        IReadOnlyList<string> names = await RunAsync("list", ListLimit, token => store.ListAsync(folder, token), cancellation).ConfigureAwait(false);
        return [.. names.Where(IsName).Order(StringComparer.Ordinal)];
    }

    public Task DeleteAsync(string name, CancellationToken cancellation)
    {
        RequireName(name);
        return RunAsync($"delete '{name}' from", RequestLimit, DeleteAsync, cancellation);

        async Task<bool> DeleteAsync(CancellationToken token)
        {
            await store.DeleteAsync(name, token).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>Adds the objects that no pruning deletes, such as the temporary files of a tool that has copied the archive.</summary>
    public Task FindRemnantsAsync(StoreRemnants found, CancellationToken cancellation)
    {
        return RunAsync("search", ListLimit, FindAsync, cancellation);

        async Task<bool> FindAsync(CancellationToken token)
        {
            await store.FindRemnantsAsync(found, token).ConfigureAwait(false);
            IReadOnlyList<string> names = await store.ListAsync("", token).ConfigureAwait(false);
            foreach (string name in names.Where(name => !IsName(name) || (ArchiveNames.PointOf(name) is null && BaseName.Parse(name) is null)))
            {
                found.Add("foreign objects", name, writtenAt: null);
            }

            return true;
        }
    }

    public void Dispose() => store.Dispose();

    private static TimeSpan LimitFor(int bytes) => RequestLimit + TimeSpan.FromSeconds(bytes / SlowestBytesPerSecond);

    private static bool IsName(string name) =>
        name.All(each => char.IsAsciiLetterOrDigit(each) || each is '-' or '.' or '/') && !name.Split('/').Any(part => part is "" or "." or "..");

    private static void RequireName(string name)
    {
        if (!IsName(name))
        {
            throw new ArgumentException($"'{name}' is not a name of an object in an archive.", nameof(name));
        }
    }

    private async Task<T> RunAsync<T>(string action, TimeSpan limit, Func<CancellationToken, Task<T>> call, CancellationToken cancellation)
    {
        using var deadline = new CancellationTokenSource(limit, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        CancellationToken token = either.Token;
        try
        {
            // A network file system can hang, and an SDK can block while it looks for credentials. Neither heeds the token then.
            return await Task.Run(() => call(token), token).WaitAsync(token).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            cancellation.ThrowIfCancellationRequested();

            // The cause is not attached, because an SDK's exception can hold the signed request.
            string reason = deadline.IsCancellationRequested ? $"It did not answer within {limit.TotalSeconds} s." : fault.Message;
            throw new IOException($"Cannot {action} the archive {Location}: {reason.ReplaceLineEndings(" ")}");
        }
    }
}
