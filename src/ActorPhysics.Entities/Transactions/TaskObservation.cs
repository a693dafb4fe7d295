using System.Collections.Concurrent;
using System.Reflection;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Tells whether anybody has seen a task's exception. .NET keeps track of that, but publishes it only when the task is finalized, so this reads
/// private fields. It can miss a task, so it only ever gives a further reason to abort.
/// </summary>
internal static class TaskObservation
{
    // The fields that lead from a task, through the wrappers of its continuations, to the tasks that wait for it.
    private static readonly string[] Links = ["m_continuationObject", "m_action", "_continuation", "RuntimeAsyncTask"];

    private static readonly ConcurrentDictionary<(Type Owner, string Name), FieldInfo?> Fields = new();

    private static readonly FieldInfo? RunningTask = typeof(Task).GetField("t_currentTask", BindingFlags.Static | BindingFlags.NonPublic);

    /// <summary>The task whose delegate runs on this thread, as under <c>Task.Run</c>.</summary>
    public static Task? Running => RunningTask?.GetValue(null) as Task;

    public static bool HasUnseenFailure(Task task) =>
        task.IsFaulted && Read(Read(Read(task, "m_contingentProperties"), "m_exceptionsHolder"), "m_isHandled") is not true;

    /// <summary>Returns an incomplete task and those that its failure may pass to: async methods, and combinations such as <c>WhenAll</c>.</summary>
    /// <param name="task">A task, or a continuation that leads to one.</param>
    public static IEnumerable<Task> WithDependents(object task)
    {
        List<object> reached = [task];
        for (int i = 0; i < reached.Count; i++)
        {
            object current = reached[i];
            object?[] next = current switch
            {
                Delegate action => [action.Target],
                List<object?> several => CopyOf(several),
                _ => [.. Links.Select(link => Read(current, link))],
            };
            reached.AddRange([.. next.OfType<object>().Where(each => !reached.Contains(each))]);
        }

        // A method of the flow passes a failure on before it completes.
        return reached.OfType<Task>()
            .Where(each => Read(each, "StateMachine")?.GetType().DeclaringType != typeof(Flow));
    }

    /// <summary>A task locks the list of its continuations to change it.</summary>
    private static object?[] CopyOf(List<object?> continuations)
    {
        lock (continuations)
        {
            return [.. continuations];
        }
    }

    private static object? Read(object? owner, string field) =>
        owner is null ? null : Fields.GetOrAdd((owner.GetType(), field), FindField)?.GetValue(owner);

    private static FieldInfo? FindField((Type Owner, string Name) field) =>
        TypeShape.Lineage(field.Owner).Select(type => type.GetField(field.Name, TypeShape.Declared)).OfType<FieldInfo>().FirstOrDefault();
}
