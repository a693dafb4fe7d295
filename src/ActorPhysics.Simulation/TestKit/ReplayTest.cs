using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>
/// Replays what an earlier build recorded with <see cref="SimulationTest{TCommand, TResult, TQuery, TAnswer}.Record"/>:
/// <c>ReplayTest.Run(() => new Bank(), "recordings")</c>.
/// </summary>
public static class ReplayTest
{
    /// <summary>Requires today's code to read the recorded commands and snapshot, and to give the recorded results and effects. A new member of a result is no difference.</summary>
    /// <param name="create">Makes a fresh machine.</param>
    /// <param name="path">A recording, or a folder whose recordings are all replayed.</param>
    /// <param name="codecs">Those that the machine is registered with; JSON by default.</param>
    /// <returns>The number of commands that were replayed.</returns>
    /// <exception cref="InvalidOperationException">Names the first entry and command that differ.</exception>
    /// <exception cref="FileNotFoundException">There is no recording.</exception>
    /// <exception cref="InvalidDataException">A recording is damaged.</exception>
    public static int Run<TCommand, TResult, TQuery, TAnswer>(
        Func<StateMachine<TCommand, TResult, TQuery, TAnswer>> create, string path, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentException.ThrowIfNullOrEmpty(path);
        string[] files = Directory.Exists(path) ? Directory.GetFiles(path, "*" + Recording.Extension, SearchOption.AllDirectories) : File.Exists(path) ? [path] : [];
        if (files.Length == 0)
        {
            throw new FileNotFoundException(
                $"There is no recording at '{Path.GetFullPath(path)}'. Make one with the deployed code, by SimulationTest's Record, and copy it to the test's output folder.", path);
        }

        // The recording says under which name the machine ran, and which versions were in force.
        var setup = new TestSetup<TCommand, TResult, TQuery, TAnswer>("", create, codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json);
        return files.Order(StringComparer.Ordinal)
            .Sum(file => Recording.Replay(file, File.ReadAllLines(file), setup.ReplyNames, name => (setup with { Name = name }).Define(create, int.MaxValue)));
    }
}
