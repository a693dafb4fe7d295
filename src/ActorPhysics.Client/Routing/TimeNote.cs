using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Routing;

/// <summary>Has a group that nobody writes to note the time, so that a moment which somebody wants to read is past in its log.</summary>
internal sealed class TimeNote(ClientCore core, GroupRoute route)
{
    /// <param name="only">The one node to ask; null for the leader.</param>
    public async Task SendAsync(NodeConnection? only = null)
    {
        // The caller holds the gate.
        await core.Runtime.Yield();
        PendingRequest request = core.Rent();
        request.Kind = RequestKind.Command;
        request.CommandKind = CommandKind.NoteTime;
        request.Group = route.Group;
        request.Deadline = core.Now + core.Options.AttemptTimeout;
        try
        {
            await (only is null ? core.Submit(request, CancellationToken.None, isInternal: true) : core.SubmitTo(only, request)).ConfigureAwait(false);
        }
        catch (Exception missed) when (missed is RequestException or ObjectDisposedException)
        {
            // Whoever waits for the moment asks again, and then for another note.
            _ = missed;
        }

        lock (core.Gate)
        {
            route.NotesTime &= only is not null;
        }
    }
}
