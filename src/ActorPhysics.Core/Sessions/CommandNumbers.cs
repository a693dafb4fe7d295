using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Core.Sessions;

/// <summary>
/// A client's own side of a session: it numbers commands, within the window that the group grants, and knows which numbers are over, so that the group need
/// not keep their results.
/// </summary>
/// <param name="window">How far a number may be ahead of the oldest one that is not over. At least 1.</param>
internal sealed class CommandNumbers(int window)
{
    private readonly bool[] _finished = new bool[window];
    private ulong _last;

    /// <summary>Every command up to here is over for the client.</summary>
    public CommandSequence CompletedThrough { get; private set; }

    public bool HasRoom => _last - CompletedThrough.Value < (ulong)_finished.Length;

    /// <summary>Numbers a command; <see cref="HasRoom"/> must hold.</summary>
    public CommandSequence Next() => new(++_last);

    /// <summary>
    /// The client will not ask for this command's outcome again, whatever became of it; when it is the oldest one, everything finished
    /// behind it completes too.
    /// </summary>
    public void Finish(CommandSequence sequence)
    {
        ulong length = (ulong)_finished.Length;
        _finished[(int)(sequence.Value % length)] = true;
        ulong through = CompletedThrough.Value;
        while (through < _last && _finished[(int)((through + 1) % length)])
        {
            through++;
            _finished[(int)(through % length)] = false;
        }

        CompletedThrough = new CommandSequence(through);
    }
}
